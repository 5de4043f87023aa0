/**
 * Reads the TLS and SASL settings for outgoing connections of nodes and the CLI. The keys are the
 * same as for a listener.
 */
import type { ListenerConfig } from "../config/listener_config.ts";
import type { Clock } from "../lib/async/clock.ts";
import type { FileSystem } from "../lib/fs/files.ts";
import { readSaslCredentials } from "./sasl/client_config.ts";
import type { ClientSecurity } from "./secure_connect.ts";
import { readClientTls } from "./tls/settings.ts";

export interface ClientSecuritySource {
  readonly config: ListenerConfig;
  readonly files: FileSystem;
  readonly clock: Clock;
}

/** `mechanism` is null if SASL is not used. Throws `ConfigError`. */
export async function readClientSecurity(
  source: ClientSecuritySource,
  hasTls: boolean,
  mechanism: string | null,
): Promise<ClientSecurity> {
  return {
    tls: hasTls ? await readClientTls(source) : null,
    credentials: mechanism === null ? null : await readSaslCredentials(mechanism, source),
  };
}
