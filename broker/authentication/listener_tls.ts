/** TLS for one listener, which can authenticate clients by certificate. */
import type { ListenerConfig } from "../../config/listener_config.ts";
import { hasSasl } from "../../config/security/protocols.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { Socket } from "../../lib/net/sockets.ts";
import { TlsServer } from "../../lib/tls/tls_server.ts";
import { TlsError, type TlsSettings } from "../../lib/tls/tls_settings.ts";
import { type NameMapper, nameMapper } from "../../security/certificate_names.ts";
import { userNamed } from "../../security/principal.ts";
import { certificateExpiryMs } from "../../security/tls/certificate_warnings.ts";
import { type ClientAuth, readTlsSettings, type TlsSource } from "../../security/tls/settings.ts";
import { subjectOf } from "../../security/tls/subject.ts";
import type { Client } from "../network/client.ts";
import type { Transport } from "../network/connection.ts";
import type { ListenerSpec } from "../network/listeners.ts";
import { TlsTransport } from "../network/tls_transport.ts";
import type { AuthenticationLog } from "./authentication_log.ts";

const CLIENT_AUTH_MODES: readonly ClientAuth[] = ["required", "requested", "none"];

/** As in Kafka, a SASL listener uses only the listener-prefixed `ssl.client.auth`. */
export function readClientAuth(config: ListenerConfig, protocol: number): ClientAuth {
  const value = hasSasl(protocol)
    ? config.prefixedValue("ssl.client.auth")
    : config.text("ssl.client.auth");
  const mode = CLIENT_AUTH_MODES.find((each) => each === (value?.trim().toLowerCase() || "none"));
  return mode ??
    config.reject("ssl.client.auth", `it must be one of ${CLIENT_AUTH_MODES.join(", ")}`);
}

export function readPrincipalMapper(config: ListenerConfig): NameMapper {
  try {
    return nameMapper(config.text("ssl.principal.mapping.rules") ?? "DEFAULT");
  } catch (error) {
    return config.reject("ssl.principal.mapping.rules", (error as Error).message);
  }
}

export class ListenerTls {
  private constructor(
    readonly spec: ListenerSpec,
    readonly source: TlsSource,
    readonly initialSettings: TlsSettings,
    readonly server: TlsServer,
    private readonly userOf: NameMapper,
    private readonly log: AuthenticationLog,
  ) {}

  /** `protocols` are the ALPN protocols to offer. Throws `ConfigError`. */
  static async open(
    spec: ListenerSpec,
    config: ListenerConfig,
    { files, clock }: { readonly files: FileSystem; readonly clock: Clock },
    log: AuthenticationLog,
    protocols: readonly string[] = [],
  ): Promise<ListenerTls> {
    const source = { config, files, clientAuth: readClientAuth(config, spec.securityProtocol) };
    const settings = await readTlsSettings(source);
    let server: TlsServer;
    try {
      server = new TlsServer(settings, clock, protocols);
    } catch (error) {
      return config.reject(
        "ssl.keystore.location",
        `failed to load the key and certificate: ${error}`,
      );
    }
    return new ListenerTls(spec, source, settings, server, readPrincipalMapper(config), log);
  }

  transportOf(socket: Socket, client: Client): Transport {
    return new TlsTransport(socket, this.open(socket, client));
  }

  private async open(socket: Socket, client: Client): Promise<Socket> {
    const secured = await this.server.secure(socket);
    const { peer } = secured;
    if (peer === null) return secured;
    try {
      const name = subjectOf(peer.certificate);
      if (!peer.isTrusted) {
        throw new TlsError(`the certificate of ${name} is not signed by a trusted CA`);
      }
      if (hasSasl(this.spec.securityProtocol)) return secured;
      const user = this.userOf(name);
      if (user === null) {
        throw new TlsError(`no rule in ssl.principal.mapping.rules matches ${name}`);
      }
      client.identify({
        ...userNamed(user),
        certificateExpiresMs: certificateExpiryMs(peer.certificate),
      });
      this.log.recordSuccess(client, "certificate");
      return secured;
    } catch (error) {
      secured.close();
      this.log.recordFailure(client, "certificate", (error as Error).message);
      throw error;
    }
  }
}
