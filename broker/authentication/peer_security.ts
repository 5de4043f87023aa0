/**
 * The TLS and SASL settings with which this node connects to other nodes, whose listeners have the
 * same names as its own.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { BrokerTextName } from "../../config/broker/mod.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { membershipOf } from "../../config/membership.ts";
import { ConfigError } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { messageOf } from "../../lib/error_message.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import type { Random } from "../../lib/random.ts";
import type { PeerKind } from "../../peers/peer_health.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import { ReloadFailures } from "../../security/reload_failures.ts";
import { SaslAuthenticationError } from "../../security/sasl/exchange.ts";
import type { LastToken } from "../../security/sasl/token_source.ts";
import type { ClientSecurity, SecurityFailure } from "../../security/secure_connect.ts";
import { peerListeners } from "../network/listeners.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { NodeUsers } from "./node_users.ts";

export const securePeersModule = new LazyModule(() => import("./secure_peers.ts"));

const MESSAGES: Readonly<Record<SecurityFailure["step"], string>> = {
  tls: "TLS handshake with a peer failed",
  authentication: "failed to authenticate to a peer",
};

/** How many combinations of peer and reason are rate limited separately; the rest share a limit. */
const WARNINGS_MAX = 256;

export const MECHANISM_KEYS: Readonly<Record<PeerKind, BrokerTextName>> = {
  brokers: "sasl.mechanism.inter.broker.protocol",
  controllers: "sasl.mechanism.controller.protocol",
};

/**
 * Whether the cluster has other nodes. The config of a sole voter that is also a broker does not show
 * that. If `nodeCount` is unknown, its dynamic quorum is assumed to have grown.
 */
export function isMultiNode(config: BrokerConfig, nodeCount?: number): boolean {
  if (membershipOf(config, config.number("node.id")).isMultiNode) return true;
  if (nodeCount !== undefined) return nodeCount > 1;
  return config.list("controller.quorum.bootstrap.servers").length > 0;
}

export interface PeerEnvironment {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
}

export class PeerSecurity {
  /** Loaded on first use, because a single node needs none of these settings. */
  private readonly cached = new Map<PeerKind, Promise<ClientSecurity>>();

  /** The settings that were last read without an error. */
  private readonly lastValid = new Map<PeerKind, ClientSecurity>();
  private readonly tokens: Partial<Record<PeerKind, LastToken>> = {};
  private readonly failures: PeerFailureLog;
  /** The reason for the last failed TLS handshake with a controller. */
  controllerTlsFailure: string | null = null;

  constructor(
    private readonly config: BrokerConfig,
    private readonly environment: PeerEnvironment,
    private readonly reloadFailures = new ReloadFailures(),
    /** Returns the verified TLS settings of a listener. Without them, the files are read here. */
    private readonly tlsOf?: (listener: string) => ClientSecurity["tls"] | undefined,
    private readonly nodeUsers?: NodeUsers,
  ) {
    this.failures = new PeerFailureLog(environment.logger, environment.clock);
  }

  private of(kind: PeerKind): Promise<ClientSecurity> {
    let security = this.cached.get(kind);
    if (security === undefined) this.cached.set(kind, security = this.reload(kind));
    return security;
  }

  /** A file that is being replaced must not isolate this node from the cluster. */
  private async reload(kind: PeerKind): Promise<ClientSecurity> {
    const credential = `the credentials for connecting to ${kind}`;
    try {
      const security = await this.read(kind);
      this.reloadFailures.clear(credential);
      this.lastValid.set(kind, security);
      return security;
    } catch (error) {
      const previous = this.lastValid.get(kind);
      if (previous === undefined) throw error;
      const reason = (error as Error).message;
      if (!this.reloadFailures.report(credential, reason)) return previous;
      this.environment.logger.warn(
        "failed to reload the security settings for peers; keeping the old ones",
        { peers: kind, reason },
      );
      return previous;
    }
  }

  private async read(kind: PeerKind): Promise<ClientSecurity> {
    const { config, environment: { files, clock } } = this;
    const listener = peerListeners(config)[kind];
    if (listener === null || isPlaintext(config, kind)) return { tls: null, credentials: null };
    const { name, securityProtocol } = listener;
    const mechanism = hasSasl(securityProtocol) ? config.text(MECHANISM_KEYS[kind]) : null;
    const isController = config.list("process.roles").includes("controller");
    if (kind === "controllers" && isController && mechanism?.startsWith("SCRAM")) {
      const key = MECHANISM_KEYS.controllers;
      throw new ConfigError(
        key,
        `${key}: controllers cannot use ${mechanism}, because its credentials are stored in ` +
          "the metadata log, which they can replicate only after authenticating; use PLAIN, or " +
          "SSL with client certificates",
      );
    }
    const listenerConfig = ListenerConfig.of(config, name);
    const source = {
      config: mechanism === null ? listenerConfig : listenerConfig.forMechanism(mechanism),
      files,
      clock,
    };
    const { LastToken, readClientSecurity } = await securePeersModule.load();
    const tls = this.tlsOf?.(name);
    const security = await readClientSecurity(source, hasTls(securityProtocol) && !tls, mechanism);
    let { credentials } = security;
    if (mechanism === "OAUTHBEARER") {
      const token = this.tokens[kind] ??= new LastToken(clock);
      token.setSource(security.credentials!);
      this.reloadFailures.watched.set(`the OAuth token for ${kind}`, () => token.failure);
      credentials = () => token.get();
    }
    return { tls: tls ?? security.tls, credentials };
  }

  /** Throws `ConfigError` if the settings for connecting to other nodes are invalid. */
  async check(): Promise<void> {
    const roles = this.config.list("process.roles");
    const hasOneVoter = quorumVoters(this.config).length === 1;
    // A dedicated controller connects to brokers only for the audit topic, and logs a failure to do so.
    if (roles.includes("broker")) {
      await this.of("brokers").catch((error) => {
        // The only broker of a cluster works without them.
        if (!hasOneVoter || !(error instanceof ConfigError)) throw error;
        this.environment.logger.warn("cannot connect to other brokers", { reason: error.message });
      });
    }
    if (!(hasOneVoter && roles.includes("controller"))) await this.of("controllers");
  }

  /** Reloads the settings now, so that a failure is reported before a connection needs them. */
  async invalidate(): Promise<void> {
    this.cached.clear();
    for (const kind of this.lastValid.keys()) await this.of(kind);
  }

  /** Wraps `connect` with the TLS and SASL settings for this kind of peer. */
  connectTo(kind: PeerKind, connect: Connect): Connect {
    if (isPlaintext(this.config, kind)) return connect;
    return async (options) => {
      const report = (failure: SecurityFailure) => {
        const reason = this.failures.report(options, failure);
        if (kind === "controllers" && failure.step === "tls") this.controllerTlsFailure = reason;
      };
      const security = await this.of(kind).catch((error) => {
        report({ step: "authentication", error });
        throw error;
      });
      const { loginAs, secureConnect } = await securePeersModule.load();
      const connectWith = (settings: ClientSecurity) =>
        secureConnect(connect, settings, this.environment.random, report)(options);
      return await connectWith(security).catch((error) => {
        const old = this.nodeUsers?.changes.get(kind)?.old;
        if (old === undefined || !(error instanceof SaslAuthenticationError)) throw error;
        return connectWith(loginAs(old, security.tls));
      });
    };
  }
}

function isPlaintext(config: BrokerConfig, kind: PeerKind): boolean {
  const protocol = peerListeners(config)[kind]?.securityProtocol ?? 0;
  return !hasTls(protocol) && !hasSasl(protocol);
}

/** Logs why this node could not establish TLS with a peer, or authenticate to it. */
class PeerFailureLog {
  private readonly warnings = new Map<string, RateLimitedWarning>();

  constructor(private readonly logger: LogOutput, private readonly clock: Clock) {}

  /** Logs each reason at most once a minute per peer, so that a timeout cannot hide a rejection. Returns it. */
  report(
    { hostname, port }: { hostname: string; port: number },
    { step, error }: SecurityFailure,
  ): string {
    const address = hostPort(hostname, port);
    const reason = messageOf(error);
    const specificKey = `${step} ${address} ${reason}`;
    const key = this.warnings.has(specificKey) || this.warnings.size < WARNINGS_MAX
      ? specificKey
      : step;
    let warning = this.warnings.get(key);
    if (warning === undefined) {
      this.warnings.set(
        key,
        warning = new RateLimitedWarning(MESSAGES[step], this.logger, this.clock),
      );
    }
    warning.log({ address, reason });
    return reason;
  }
}
