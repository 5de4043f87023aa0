/** A node's TLS keys and truststores in both directions. Changes are verified before they are adopted (ADR 15). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError, type ServerAddress } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { defaultAuthorities } from "../../lib/tls/tls_default_cas.ts";
import type { TlsClientSettings, TlsSettings } from "../../lib/tls/tls_settings.ts";
import { toAnyAddress } from "../../peers/any_address.ts";
import { ClientConnection } from "../../peers/connection.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import { userNamed } from "../../security/principal.ts";
import type { ReloadFailures } from "../../security/reload_failures.ts";
import { secureConnect } from "../../security/secure_connect.ts";
import * as checks from "../../security/tls/certificate_checks.ts";
import { certificateWarnings } from "../../security/tls/certificate_warnings.ts";
import { readClientTls, readTlsSettings } from "../../security/tls/settings.ts";
import { subjectOf } from "../../security/tls/subject.ts";
import { advertisedHost } from "../network/advertised_address.ts";
import { GRPC_LISTENER, HTTP_LISTENER, httpsListeners } from "../network/https_listeners.ts";
import {
  hasSasl,
  hasTls,
  interBrokerListener,
  type ListenerSpec,
  peerListeners,
} from "../network/listeners.ts";
import type { AuthenticationLog } from "./authentication_log.ts";
import { ListenerTls, readClientAuth, readPrincipalMapper } from "./listener_tls.ts";
import { isMultiNode, type PeerEnvironment } from "./peer_security.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
const PROBED_PEERS_MAX = 16;
const PROBE_TIMEOUT_MS = 3000;

export interface NodeTlsOptions extends PeerEnvironment {
  readonly config: BrokerConfig;
  readonly connect?: Connect;
  readonly authorizer: Authorizer | null;
  readonly failures: ReloadFailures;
  /** Undefined until the metadata loader exists. */
  readonly image: () => MetadataImage | undefined;
}

/** The keystore and truststore of one listener name. */
interface Stores {
  /** Null if only other nodes have the listener. */
  readonly server: TlsSettings | null;
  /** Null if invalid. `PeerSecurity` reports that if it needs the settings. */
  readonly client: TlsClientSettings | null;
}

const certificatesOf = ({ server, client }: Stores) => (server ?? client?.identity)?.certificates;
const clientCasOf = ({ server }: Stores) => server?.clientAuthorities;
const isSame = <T>(a: T, b: T) => JSON.stringify(a) === JSON.stringify(b);

export class NodeTls {
  readonly listeners = new Map<string, ListenerTls>();
  readonly inUse = new Map<string, Stores>();
  /** When each chain expires, as Unix time in milliseconds. */
  readonly expiries = new Map<string, number>();
  private readonly reloads = new SerialQueue();
  /** At most one reload waits for the one in progress. */
  private waiting: Promise<void> | null = null;
  private warnedMs = -Infinity;
  private isVerifying = false;

  constructor(private readonly options: NodeTlsOptions) {}

  /** Throws `ConfigError`. */
  async open(specs: readonly ListenerSpec[], log: AuthenticationLog): Promise<void> {
    const { options, options: { config } } = this;
    const all = [...specs.map((spec) => ({ spec, protocols: [] })), ...httpsListeners(config)];
    for (const { spec, protocols } of all.filter(({ spec }) => hasTls(spec.securityProtocol))) {
      const prefix = specs.includes(spec) ? spec.name : HTTP_LISTENER;
      const source = ListenerConfig.of(config, prefix);
      const listener = await ListenerTls.open(spec, source, options, log, protocols);
      this.listeners.set(spec.name, listener);
      this.inUse.set(spec.name, await this.read(spec.name, config, listener.initialSettings));
    }
    const [controller = ""] = config.list("controller.listener.names");
    for (const name of [interBrokerListener(config), controller.toUpperCase()]) {
      if (this.inUse.has(name) || !this.peerListener(name)) continue;
      this.inUse.set(name, await this.read(name, config));
    }
    this.inspect();
  }

  /** Call it after applying the stored dynamic configs, which must not be compared with the static ones. */
  startVerifying(): void {
    void this.reloads.run(() => Promise.resolve(this.isVerifying = true));
  }

  private configOf(name: string, config = this.options.config): ListenerConfig {
    return ListenerConfig.of(config, this.listeners.get(name)?.source.config.listener ?? name);
  }

  /** The addresses at which the other nodes have the listener. */
  private addressesOf(name: string): ServerAddress[] {
    const { config, image } = this.options;
    const isOther = ({ id }: { readonly id: number }) => id !== config.number("node.id");
    const isQuorum = name === peerListeners(config).controllers?.name.toUpperCase();
    if (isQuorum && quorumVoters(config).length > 0) return quorumVoters(config).filter(isOther);
    return [...image()?.[isQuorum ? "controllers" : "brokers"].values() ?? []].filter(isOther)
      .flatMap(({ endpoints }) => endpoints.filter((endpoint) => endpoint.name === name));
  }

  /** Returns undefined unless nodes connect to each other with TLS on this listener. */
  private peerListener(name: string): { readonly securityProtocol: number } | undefined {
    const { config, image } = this.options;
    const isAlone = config.list("process.roles").length > 1 && (image()?.brokers.size ?? 0) < 2;
    if (isAlone && !isMultiNode(config)) return undefined;
    return Object.values(peerListeners(config)).filter((each) => each !== null)
      .find((each) => each.name.toUpperCase() === name && hasTls(each.securityProtocol));
  }

  private async read(name: string, from: BrokerConfig, opened?: TlsSettings): Promise<Stores> {
    const source = { config: this.configOf(name, from), files: this.options.files };
    const listener = this.listeners.get(name);
    const server = opened ??
      (listener ? await readTlsSettings({ ...listener.source, ...source }) : null);
    const client = await readClientTls(source, server).catch((error) => {
      const isInUse = this.peerListener(name) && this.inUse.get(name)?.client;
      if (error instanceof ConfigError && !isInUse) return null;
      throw error;
    });
    return { server, client };
  }

  private chainOf(name: string, stores: Stores): checks.OwnChain | null {
    const certificates = certificatesOf(stores);
    const trusted = stores.client?.authorities ?? (this.peerListener(name) && defaultAuthorities());
    return certificates === undefined ? null : checks.parseOwnChain(certificates, trusted ?? "");
  }

  private rolesOf(name: string, { client }: Stores): checks.Roles {
    const { config } = this.options;
    const [spec, peer] = [this.listeners.get(name)?.spec, this.peerListener(name)];
    const isClient = peer && readClientAuth(this.configOf(name), peer.securityProtocol) !== "none";
    const purposes = (["server", "client"] as const).filter((_, i) => [spec, isClient][i]);
    const roles = { purposes, isInterNode: peer !== undefined, host: null };
    if (spec === undefined || client?.checksHost === false) return roles;
    // An HTTP listener on all interfaces advertises nothing, so the names that clients use are unknown.
    const isHttp = name === HTTP_LISTENER || name === GRPC_LISTENER;
    const voters = peer && spec.role === "controller" ? quorumVoters(config) : [];
    const voter = voters.find(({ id }) => id === config.number("node.id"));
    return { ...roles, host: voter?.host ?? (isHttp ? spec.advertisedHost : advertisedHost(spec)) };
  }

  /** Updates the expiry times, and warns about the certificates that are rejected now or soon. */
  private inspect(): void {
    const { clock, logger } = this.options;
    this.warnedMs = clock.now();
    for (const [listener, stores] of this.inUse) {
      for (const reason of new Set(this.warnings(listener, stores, this.warnedMs))) {
        logger.warn("clients will reject the TLS certificate, now or soon", { listener, reason });
      }
    }
  }

  private *warnings(name: string, stores: Stores, nowMs: number): Iterable<string> {
    try {
      const [own, roles] = [this.chainOf(name, stores), this.rolesOf(name, stores)];
      if (own === null) return;
      const expiryMs = checks.chainExpiryMs(own);
      this.expiries.set(name, expiryMs);
      yield* certificateWarnings(certificatesOf(stores)!, roles.host ?? "", nowMs, expiryMs);
      if (expiryMs <= nowMs) return;
      const checked = { ...roles, isInterNode: roles.isInterNode && !checks.pinsPeers(own) };
      yield* checks.roleProblems(own, checked, nowMs).filter((problem) => problem !== null);
    } catch (error) {
      yield `its chain or truststore cannot be parsed: ${(error as Error).message}`;
    }
  }

  /** Returns null if the certificate's principal may send the requests of a node. */
  private principalProblem(name: string, { chain }: checks.OwnChain): string | null {
    const subject = subjectOf(chain[0].der);
    const user = readPrincipalMapper(this.configOf(name))(subject);
    if (user === null) return `no rule in ssl.principal.mapping.rules matches ${subject}`;
    const isAllowed = this.options.authorizer?.permissionsOf(userNamed(user), "")
      .permits(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME) ?? true;
    return isAllowed
      ? null
      : `User:${user} lacks ClusterAction; keep the subject, or add it to super.users`;
  }

  /** Sends a request, because in TLS 1.3 only that shows whether the peer accepts this node. */
  private async probe(
    { host, port }: ServerAddress,
    { client: tls }: Stores,
  ): Promise<string | null> {
    const { clock, random, connect: plain = Deno.connect } = this.options;
    const connect = secureConnect(toAnyAddress(plain), { tls, credentials: null }, random);
    const timeouts = { connectTimeoutMs: PROBE_TIMEOUT_MS, requestTimeoutMs: PROBE_TIMEOUT_MS };
    try {
      const peer = await ClientConnection.connect({ host, port, clock, connect, ...timeouts });
      await peer.request(ApiVersions, 0, {}).finally(() => peer.close());
      return null;
    } catch (error) {
      return `only the old files can connect to ${host}:${port} (${(error as Error).message}); ` +
        "every node must trust both the old and the new CA until all certificates are replaced";
    }
  }

  /** Returns why `next` would break something that works with `old`; null if it would not. */
  private async regression(name: string, old: Stores, next: Stores): Promise<string | null> {
    // A chain has no expiry time if it or its truststore could not be parsed.
    const before = this.expiries.has(name) ? this.chainOf(name, old) : null;
    const after = this.chainOf(name, next);
    const [roles, peer] = [this.rolesOf(name, next), this.peerListener(name)];
    if (before !== null && after !== null) {
      const isPrincipal = peer && !hasSasl(peer.securityProtocol) &&
        next.server?.clientAuthorities !== null &&
        this.principalProblem(name, before) === null;
      const problem = checks.renewalProblem(before, after, roles, this.options.clock.now()) ??
        (isPrincipal ? this.principalProblem(name, after) : null);
      if (problem !== null) return problem;
    }
    const addresses = peer && old.client ? this.addressesOf(name).slice(0, PROBED_PEERS_MAX) : [];
    // A peer that is down, starting or stopping cannot fail, succeed and fail again.
    const problems = await Promise.all(
      addresses.map(async (address) =>
        await this.probe(address, next) && !await this.probe(address, old) &&
        this.probe(address, next)
      ),
    );
    return problems.find(Boolean) || null;
  }

  /** Reads the files that `config` names. Returns the changed stores, and why any are rejected. */
  private async review(config: BrokerConfig) {
    const [changed, rejected] = [new Map<string, Stores>(), new Map<string, string>()];
    for (const [name, old] of this.inUse) {
      try {
        const next = await this.read(name, config);
        if (isSame(old, next)) continue;
        changed.set(name, next);
        const problem = this.isVerifying ? await this.regression(name, old, next) : null;
        if (problem !== null) rejected.set(name, problem);
      } catch (error) {
        rejected.set(name, (error as Error).message);
      }
    }
    return { changed, rejected };
  }

  /** Throws `ConfigError` if a dynamic config change names files that a reload would reject. */
  async validate(proposed: BrokerConfig, written: readonly string[]): Promise<void> {
    const { rejected } = await this.review(proposed);
    if (rejected.size === 0) return;
    // A file that is already rejected must not block unrelated changes.
    const known = (await this.review(this.options.config)).rejected;
    for (const [name, reason] of rejected) {
      const prefix = `listener.name.${this.configOf(name).listener}.ssl.`;
      const key = written.find((each) => each.startsWith(prefix));
      if (key === undefined && known.has(name)) continue;
      throw new ConfigError(key ?? prefix, `invalid TLS settings for listener ${name}: ${reason}`);
    }
  }

  /** Adopts the changed files that pass verification, and reports the others. */
  reload(): Promise<void> {
    return this.waiting ??= this.reloads.run(async () => {
      this.waiting = null;
      const { changed, rejected } = await this.review(this.options.config);
      for (const [name, old] of this.inUse) {
        const next = changed.get(name);
        // Applications would probably also reject a new file that failed on another listener.
        const parts = [certificatesOf, clientCasOf].filter((of) => next && of(next) !== of(old));
        const [source] = [...changed].find(([other, stores]) =>
          rejected.has(other) && parts.some((of) =>
            of(stores) === of(next!)
          )
        ) ?? [name];
        this.settle(
          name,
          rejected.get(name) ?? rejected.get(source) ?? (next && this.adopt(name, next)),
        );
      }
      if (Math.abs(this.options.clock.now() - this.warnedMs) >= DAY_MS) this.inspect();
    });
  }

  /** Returns the reason if the TLS library rejects the key. */
  private adopt(listener: string, next: Stores): string | undefined {
    try {
      this.listeners.get(listener)?.server.renew(next.server!);
    } catch (error) {
      return (error as Error).message;
    }
    const isUsed = this.peerListener(listener) ||
      !isSame(this.inUse.get(listener)!.server, next.server);
    this.inUse.set(listener, next);
    this.warnedMs = -Infinity;
    if (isUsed) this.options.logger.info("reloaded the TLS key and certificates", { listener });
  }

  private settle(listener: string, reason: string | undefined): void {
    const { failures, logger } = this.options;
    const credential = `the TLS certificates of listener ${listener}`;
    const message = "failed to reload the TLS key and certificates; keeping the old ones";
    if (reason === undefined) failures.clear(credential);
    else if (failures.report(credential, reason)) logger.warn(message, { listener, reason });
  }
}
