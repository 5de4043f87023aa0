/** Opens connections with the TLS and SASL settings of a client properties file. */
import { BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { checkSecuritySettings } from "../../config/security/rules.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { type ClientSecuritySource, readClientSecurity } from "../../security/client_security.ts";
import { secureConnect } from "../../security/secure_connect.ts";
import { entryLocation } from "../config/file.ts";
import type { SecurityEntries } from "./client_config.ts";

const PROTOCOLS = ["SSL", "SASL_PLAINTEXT", "SASL_SSL"];

/** Validates the settings and passes them to `read`. Throws `ConfigError` with the path, line and key. */
export async function readSecurityEntries<T>(
  { path, entries }: SecurityEntries,
  read: (source: ClientSecuritySource, hasTls: boolean, mechanism: string | null) => Promise<T>,
): Promise<T> {
  const valueOf = (key: string) => entries.get(key)?.value.trim();
  const protocol = valueOf("security.protocol")!.toUpperCase();
  try {
    if (!PROTOCOLS.includes(protocol)) {
      const key = "security.protocol";
      throw new ConfigError(key, `${key}: expected one of PLAINTEXT, ${PROTOCOLS.join(", ")}`);
    }
    const mechanism = protocol.startsWith("SASL_") ? valueOf("sasl.mechanism") ?? "GSSAPI" : null;
    // These client keys have the same names and meanings as the listener keys.
    const securityConfigs = [...entries].filter(([key]) => brokerConfigKey(key) !== undefined)
      .map(([key, { value }]): [string, string] => [key, value]);
    const config = ListenerConfig.ofClient(new BrokerConfig(new Map(securityConfigs)));
    checkSecuritySettings(config, { isClient: true, usesTls: protocol.endsWith("SSL"), mechanism });
    const source = { config, files: systemFiles, clock: systemClock };
    return await read(source, protocol.endsWith("SSL"), mechanism);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const location = entryLocation(path, entries.get(error.key)?.line);
    throw new ConfigError(error.key, `${location}: ${error.message}`);
  }
}

/** Throws like `readSecurityEntries`. */
export async function createSecureConnect(entries: SecurityEntries): Promise<Connect> {
  const security = await readSecurityEntries(entries, readClientSecurity);
  return secureConnect(Deno.connect, security, systemRandom);
}

/** Obtains a token for an HTTP request. Returns null unless the mechanism is OAUTHBEARER. */
export function readToken(entries: SecurityEntries, isCleartext: boolean): Promise<string | null> {
  return readSecurityEntries(entries, async (source, hasTls, mechanism) => {
    if (mechanism !== "OAUTHBEARER") return null;
    if (hasTls && isCleartext) throw new Error("it uses SASL_SSL, so use an https:// address");
    const { password } = await (await readClientSecurity(source, false, mechanism)).credentials!();
    // The runtime's error for an invalid header would print the token.
    if (/[^\x21-\x7e]/.test(password)) throw new Error("the token has invalid characters");
    return password;
  });
}
