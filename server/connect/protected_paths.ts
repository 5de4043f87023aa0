/** Finds the node's own files, which a broad `takhin.connect.file.dirs` or `secret.dirs` must not expose. */
import { readdir } from "node:fs/promises";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { listOf } from "../../config/parse.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import type { FileAccess } from "../../connect/config/file_access.ts";
import { objectAt, parseObject, textAt } from "../../lib/object_store/http/json.ts";
import { GOOGLE_CREDENTIALS_VARIABLE } from "../../lib/object_store/store_url.ts";
import { jaasOptions } from "../../security/jaas_config.ts";
import { isNodeVariable } from "./node_variables.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

const FILES_KEY = "takhin.connect.file.dirs";
const SECRETS_KEY = "takhin.connect.secret.dirs";

/** The memory of the node's process, and the default locations of its Kerberos and Kubernetes credentials. */
const SYSTEM_PATHS = [
  "/proc",
  "/etc/krb5.keytab",
  "/var/run/secrets/kubernetes.io/serviceaccount",
  "/var/run/secrets/eks.amazonaws.com/serviceaccount",
  "/var/run/secrets/pods.eks.amazonaws.com/serviceaccount",
];

/** The environment variables that name the node's Kerberos credentials and trusted CAs. */
const PATH_VARIABLES = [
  "KRB5_KTNAME",
  "KRB5_CLIENT_KTNAME",
  "KRB5CCNAME",
  "DENO_CERT",
  "NODE_EXTRA_CA_CERTS",
  "AWS_CA_BUNDLE",
];

/** Matches the node's other variables that name a file, such as `AWS_WEB_IDENTITY_TOKEN_FILE`. */
const PATH_SUFFIX = /_(?:FILE|LOCATION)$/;

/** A line of an AWS profile or a CLI profile. */
const PROFILE_ENTRY = /^[ \t]*([\w.]+)[ \t]*[=:](.*)$/gm;

const JAAS_PATH_OPTION = /^(?:keyTab|ticketCache)$|\.(?:location|file)$/;

/** Kerberos accepts the type of a keytab or a ticket cache before its path. */
const withoutKerberosType = (name: string) => name.replace(/^(?:WR)?FILE:|^DIR:/, "");

function pathOfUrl(text: string): string[] {
  const url = URL.parse(text);
  return url?.protocol === "file:" && url.host === "" ? [fileURLToPath(url)] : [];
}

/** A file that the node cannot read names no credentials that it uses. */
async function readIfPossible(path: string): Promise<string> {
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile ? await Deno.readFile(path).then(decodeTextLeniently).catch(() => "") : "";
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
    return [value, ...jaasPaths(await readIfPossible(value))];
  }
  const declared = brokerConfigKey(key);
  if (!declared?.isPath) return [];
  return declared.type === "list" ? listOf(value) : [value];
}

/** Returns the profile, which may be a link out of its directory, and the files that it names. */
async function profilePaths(path: string): Promise<string[]> {
  const entries = [...(await readIfPossible(path)).matchAll(PROFILE_ENTRY)];
  const named = entries.flatMap(([, key, text]) => {
    const value = text.trim();
    if (key === "credential_process") return value.split(/[\s"'=]+/).filter(isAbsolute);
    if (key === "sasl.jaas.config") return jaasPaths(value);
    return /[._](?:file|location|bundle)$/.test(key) ? value : pathOfUrl(value);
  });
  return [path, ...named];
}

/** Returns the node's Google Cloud credentials, and the token file that they may name. */
async function googlePaths(
  config: BrokerConfig,
  variables: Readonly<Record<string, string>>,
): Promise<string[]> {
  const path = variables[GOOGLE_CREDENTIALS_VARIABLE];
  if (!path || !isNodeVariable(config, GOOGLE_CREDENTIALS_VARIABLE)) return [];
  const source = objectAt(parseObject(await readIfPossible(path)), "credential_source");
  return [path, textAt(source, "file")];
}

/** The credentials that the object store, Kerberos and the CLI find through the environment. */
async function environmentPaths(
  config: BrokerConfig,
  variables: Readonly<Record<string, string>>,
): Promise<string[]> {
  const { HOME, USERPROFILE, APPDATA, XDG_CONFIG_HOME } = variables;
  const home = HOME || USERPROFILE || accountHome();
  const aws = join(home, ".aws");
  const cli = [XDG_CONFIG_HOME, APPDATA, join(home, ".config")].filter(Boolean)
    .map((base) => join(base, "takhin", "profiles"));
  const profiles = [join(aws, "credentials"), join(aws, "config")];
  for (const directory of cli) {
    // A directory that the node cannot list has no profile that it uses.
    const names = await readdir(directory).catch(() => []);
    profiles.push(...names.map((name) => join(directory, name)));
  }
  const expand = (path: string): string => path.startsWith("~/") ? join(home, path.slice(2)) : path;
  profiles.push(
    ...[variables.AWS_CONFIG_FILE, variables.AWS_SHARED_CREDENTIALS_FILE].filter(Boolean).map(
      expand,
    ),
  );
  const named = Object.keys(variables)
    .filter((name) =>
      PATH_VARIABLES.includes(name) || (isNodeVariable(config, name) && PATH_SUFFIX.test(name))
    )
    .map((name) => withoutKerberosType(variables[name]));
  const referenced = (await Promise.all(profiles.map(profilePaths))).flat();
  return [aws, ...cli, ...named, ...referenced, ...await googlePaths(config, variables)].map(
    expand,
  );
}

/** The AWS SDK falls back to this directory. If the lookup fails, the SDK finds no profile either. */
function accountHome(): string {
  try {
    return homedir() || "/";
  } catch {
    return "/";
  }
}

/** The data and plugin directories, and each config file, credential and log of the node. */
async function nodePaths(config: BrokerConfig): Promise<string[]> {
  const configured = config.setKeys.map((key) => configuredPaths(key, config.value(key) ?? ""));
  return [
    ...config.logDirs,
    ...(await Promise.all(configured)).flat(),
    ...pathOfUrl(remoteStoreOf(config)?.url ?? ""),
    ...await environmentPaths(config, Deno.env.toObject()),
    ...SYSTEM_PATHS,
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
