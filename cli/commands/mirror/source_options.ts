/** `--source-config FILE`: reads the source's client properties, and inlines the files that they refer to. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { openSource } from "../../../client/mirror/source_client.ts";
import {
  encodeCredentials,
  type OAuthLogin,
  PASSWORD_MECHANISMS,
  type SourceCredentials,
} from "../../../client/mirror/source_credentials.ts";
import { brokerConfigKey } from "../../../config/broker_config.ts";
import type { MirrorSettings } from "../../../config/mirror/model.ts";
import { ConfigError } from "../../../config/parse.ts";
import type { Arguments, Options } from "../../../lib/text/args.ts";
import {
  type ClientSecuritySource,
  readClientSecurity,
} from "../../../security/client_security.ts";
import { jaasModule } from "../../../security/sasl/jaas_modules.ts";
import { entryLocation, readConfigFile } from "../../config/file.ts";
import { parseClientConfig, type SecurityEntries } from "../../connection/client_config.ts";
import { readSecurityEntries } from "../../connection/client_security.ts";
import { printError } from "../../format/output.ts";

export const SOURCE_CONFIG_OPTIONS = {
  "source-config": {
    value: "FILE",
    summary: "Kafka client properties for the source, such as for TLS and SASL",
  },
} as const satisfies Options;

const OAUTH = "OAUTHBEARER";
const MECHANISMS = [...PASSWORD_MECHANISMS, OAUTH];

function requireSupportedMechanism({ path, entries }: SecurityEntries): void {
  if (!/^\s*SASL_/i.test(entries.get("security.protocol")!.value)) return;
  const key = "sasl.mechanism";
  const mechanism = entries.get(key)?.value.trim() ?? "GSSAPI (the default)";
  if (MECHANISMS.includes(mechanism)) return;
  throw new ConfigError(
    key,
    `${entryLocation(path, entries.get(key)?.line)}: ${key}: a mirror cannot use ${mechanism}; ` +
      `use ${MECHANISMS.join(", ")} or mutual TLS`,
  );
}

function oauthLogin({ entries }: SecurityEntries, source: ClientSecuritySource): OAuthLogin {
  const { options } = jaasModule(source.config, OAUTH, source.files)!;
  const properties = [...entries.values()]
    .filter(({ key }) => /^sasl\.(?!jaas)/.test(key) && brokerConfigKey(key) !== undefined)
    .map(({ key, value }): [string, string] => [key, value]);
  for (const [key, value] of [...properties, ...options]) {
    if (!key.endsWith(".location") && !(/\.ur[il]$/.test(key) && /^\s*file:/i.test(value))) {
      continue;
    }
    throw new ConfigError(
      key,
      `${key}: brokers read no files for a mirror; use an HTTPS token endpoint, and set its CAs ` +
        "in the JAAS option ssl.truststore.certificates",
    );
  }
  return { properties: Object.fromEntries(properties), jaasOptions: Object.fromEntries(options) };
}

function inlineSecurity(entries: SecurityEntries): Promise<SourceCredentials> {
  requireSupportedMechanism(entries);
  return readSecurityEntries(entries, async (source, hasTls, mechanism) => {
    const security = await readClientSecurity(source, hasTls, mechanism);
    const tls = security.tls ?? undefined;
    return mechanism === OAUTH
      ? { tls, oauth: oauthLogin(entries, source) }
      : { tls, sasl: await security.credentials?.() };
  });
}

/** Returns the credentials for `openSource`, or null without the option. Throws `ConfigError`. */
export async function readSourceCredentials(args: Arguments): Promise<string | null> {
  const path = args.text("source-config");
  if (path === undefined) return null;
  const { clientId, requestTimeoutMs, security } = parseClientConfig(
    readConfigFile(path, "--source-config"),
    (message) => printError(`Warning: ${message}`),
  );
  const inlined = security && await inlineSecurity(security);
  return encodeCredentials({ clientId, requestTimeoutMs, ...inlined });
}

/** Opens the source of an existing mirror. The caller closes the client. Throws `ConfigError`. */
export async function openMirrorSource(
  args: Arguments,
  { source, sourceClusterId }: MirrorSettings,
): Promise<ClusterClient> {
  return openSource({ source, sourceClusterId, credentials: await readSourceCredentials(args) });
}
