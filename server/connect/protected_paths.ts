/** Finds the node's own files, which a broad `takhin.connect.file.dirs` or `secret.dirs` must not expose. */
import { fileURLToPath } from "node:url";
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { listOf } from "../../config/parse.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import type { FileAccess } from "../../connect/config/file_access.ts";
import { jaasOptions } from "../../security/jaas_config.ts";

const FILES_KEY = "takhin.connect.file.dirs";
const SECRETS_KEY = "takhin.connect.secret.dirs";

/** It has the environment and the memory of the node's process. */
const PROCESS_DIRECTORY = "/proc";

/** The environment variables that name the node's Kerberos credentials and trusted CAs. */
const PATH_VARIABLES = [
  "KRB5_KTNAME",
  "KRB5_CLIENT_KTNAME",
  "KRB5CCNAME",
  "DENO_CERT",
  "NODE_EXTRA_CA_CERTS",
  "AWS_CA_BUNDLE",
];

const JAAS_PATH_OPTION = /^(?:keyTab|ticketCache)$|\.(?:location|file)$/;

/** Kerberos accepts the type of a keytab or a ticket cache before its path. */
const withoutKerberosType = (name: string) => name.replace(/^(?:WR)?FILE:|^DIR:/, "");

function pathOfUrl(text: string): string[] {
  const url = URL.parse(text);
  return url?.protocol === "file:" && url.host === "" ? [fileURLToPath(url)] : [];
}

/** A file that the node cannot read names no credentials that it uses. */
async function readJaasFile(path: string): Promise<string> {
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile ? await Deno.readTextFile(path).catch(() => "") : "";
}

function jaasPaths(text: string): string[] {
  return jaasOptions(text).flatMap(([key, value]) =>
    JAAS_PATH_OPTION.test(key) ? withoutKerberosType(value) : pathOfUrl(value)
  );
}

async function configuredPaths(key: string, value: string): Promise<string[]> {
  if (key === FILES_KEY || key === SECRETS_KEY) return [];
  if (key.endsWith("sasl.jaas.config")) return jaasPaths(value);
  if (key.endsWith(".url")) return pathOfUrl(value);
  if (key.endsWith("java.security.auth.login.config")) {
    return [value, ...jaasPaths(await readJaasFile(value))];
  }
  const declared = brokerConfigKey(key);
  if (!declared?.isPath) return [];
  return declared.type === "list" ? listOf(value) : [value];
}

/** The data and plugin directories, and each config file, credential and log of the node. */
async function nodePaths(config: BrokerConfig): Promise<string[]> {
  const configured = config.setKeys.map((key) => configuredPaths(key, config.value(key) ?? ""));
  return [
    ...config.logDirs,
    ...(await Promise.all(configured)).flat(),
    ...pathOfUrl(remoteStoreOf(config)?.url ?? ""),
    ...PATH_VARIABLES.map((name) => withoutKerberosType(Deno.env.get(name) ?? "")),
    PROCESS_DIRECTORY,
  ].filter((path) => path !== "");
}

/** A sink must not change the secrets of other connectors, unless both configs list their directory. */
export async function connectorFileAccess(config: BrokerConfig): Promise<FileAccess> {
  const fileDirectories = config.list(FILES_KEY);
  const secrets = config.list(SECRETS_KEY).filter((each) => !fileDirectories.includes(each));
  return { fileDirectories, protectedPaths: [...await nodePaths(config), ...secrets] };
}

export async function secretFileAccess(config: BrokerConfig): Promise<FileAccess> {
  return { fileDirectories: config.list(SECRETS_KEY), protectedPaths: await nodePaths(config) };
}
