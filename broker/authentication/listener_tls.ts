/**
 * TLS for one listener: authenticates clients by certificate, and reloads keys without a restart.
 */
import type { ListenerConfig } from "../../config/listener_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Socket } from "../../lib/net/sockets.ts";
import { TlsServer } from "../../lib/tls/tls_server.ts";
import { TlsError, type TlsSettings } from "../../lib/tls/tls_settings.ts";
import { type NameMapper, nameMapper } from "../../security/certificate_names.ts";
import { userNamed } from "../../security/principal.ts";
import {
  certificateExpiryMs,
  certificateWarnings,
} from "../../security/tls/certificate_warnings.ts";
import { type ClientAuth, readTlsSettings, type TlsSource } from "../../security/tls/settings.ts";
import { subjectOf } from "../../security/tls/subject.ts";
import { advertisedHost } from "../network/advertised_address.ts";
import type { Client } from "../network/client.ts";
import type { Transport } from "../network/connection.ts";
import { GRPC_LISTENER, HTTP_LISTENER } from "../network/https_listeners.ts";
import { hasSasl, type ListenerSpec } from "../network/listeners.ts";
import { TlsTransport } from "../network/tls_transport.ts";
import type { AuthenticationLog } from "./authentication_log.ts";

const CLIENT_AUTH_MODES: readonly ClientAuth[] = ["required", "requested", "none"];

/** As in Kafka, a SASL listener uses only the listener-prefixed `ssl.client.auth`. */
function readClientAuth(config: ListenerConfig, spec: ListenerSpec): ClientAuth {
  const value = hasSasl(spec.securityProtocol)
    ? config.prefixedValue("ssl.client.auth")
    : config.text("ssl.client.auth");
  const mode = CLIENT_AUTH_MODES.find((each) => each === (value?.trim().toLowerCase() || "none"));
  return mode ??
    config.reject("ssl.client.auth", `it must be one of ${CLIENT_AUTH_MODES.join(", ")}`);
}

function readPrincipalMapper(config: ListenerConfig): NameMapper {
  try {
    return nameMapper(config.text("ssl.principal.mapping.rules") ?? "DEFAULT");
  } catch (error) {
    return config.reject("ssl.principal.mapping.rules", (error as Error).message);
  }
}

const isSameSettings = (a: TlsSettings, b: TlsSettings) => JSON.stringify(a) === JSON.stringify(b);

const DAY_MS = 24 * 60 * 60 * 1000;

export class ListenerTls {
  private warnedMs = -Infinity;

  private constructor(
    private readonly spec: ListenerSpec,
    private readonly source: TlsSource,
    private settings: TlsSettings,
    private readonly server: TlsServer,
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
    const source = { config, files, clientAuth: readClientAuth(config, spec) };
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

  get certificateExpiresMs(): number {
    return certificateExpiryMs(this.settings.certificates);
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

  /** Warns once a day if clients reject the certificate, or soon will. */
  private warn(clock: Clock, logger: LogOutput): void {
    const nowMs = clock.now();
    if (Math.abs(nowMs - this.warnedMs) < DAY_MS) return;
    this.warnedMs = nowMs;
    const listener = this.spec.name;
    // An HTTP listener on all interfaces advertises nothing, so the names that clients use are unknown.
    const isHttp = listener === HTTP_LISTENER || listener === GRPC_LISTENER;
    const host = isHttp ? this.spec.advertisedHost : advertisedHost(this.spec);
    for (const reason of certificateWarnings(this.settings.certificates, host, nowMs)) {
      logger.warn("clients will reject the TLS certificate, now or soon", { listener, reason });
    }
  }

  /**
   * Reloads the key and certificates if they have changed. If the new ones are invalid, the old
   * ones stay in use.
   */
  async reload(
    { clock, logger }: { readonly clock: Clock; readonly logger: LogOutput },
  ): Promise<void> {
    const listener = this.spec.name;
    try {
      const settings = await readTlsSettings(this.source);
      if (isSameSettings(settings, this.settings)) return this.warn(clock, logger);
      this.server.renew(settings);
      this.settings = settings;
      logger.info("reloaded the TLS key and certificates", { listener });
      this.warnedMs = -Infinity;
      this.warn(clock, logger);
    } catch (error) {
      const reason = (error as Error).message;
      logger.warn("failed to reload the TLS key and certificates; keeping the old ones", {
        listener,
        reason,
      });
    }
  }
}
