/** A node's TLS keys and truststores in both directions. Changes are verified before they are adopted (ADR 15). */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { hasTls } from "../../config/security/protocols.ts";
import type { Timer } from "../../lib/async/clock.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { TlsSettings } from "../../lib/tls/tls_settings.ts";
import type { ReloadFailures } from "../../security/reload_failures.ts";
import { readClientTls, readTlsSettings } from "../../security/tls/settings.ts";
import { HTTP_LISTENER, httpsListeners } from "../network/https_listeners.ts";
import { interBrokerListener, type ListenerSpec } from "../network/listeners.ts";
import type { AuthenticationLog } from "./authentication_log.ts";
import { ListenerTls } from "./listener_tls.ts";
import { PROBE_INTERVAL_MS } from "./peer_probes.ts";
import { findReadiness, type NodeReadiness } from "./peer_readiness.ts";
import type { Announcement } from "./tls_announcement.ts";
import { certificatesOf, type Stores, TlsVerifier, type VerifierOptions } from "./tls_verifier.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
/** A short-lived certificate is inspected more often than daily, so that a warning precedes its expiry. */
const INSPECTIONS_PER_LIFETIME = 24;
/** Other nodes follow a switch within seconds, unless one of them is unresponsive. */
const SWITCH_MS_MAX = 60_000;
const NAMED_NODES_MAX = 10;

const WAIT_REMEDY =
  "Give those nodes the new files, or restore the old ones here. Start a node that is down, " +
  "and unregister one that is gone for good (see docs/security/certificate-renewal.md).";

export interface NodeTlsOptions extends VerifierOptions {
  readonly failures: ReloadFailures;
  /** Must call `reload`, and then make the connections to peers use its result. */
  readonly retry: () => void;
}

const clientCasOf = ({ server }: Stores) => server?.clientAuthorities;
const isSame = <T>(a: T, b: T) => JSON.stringify(a) === JSON.stringify(b);

/** By listener, the stores that have changed, and why any are rejected. */
interface Review {
  readonly changed: ReadonlyMap<string, Stores>;
  readonly rejected: Map<string, string>;
}

const accepted = ({ changed, rejected }: Review): [string, Stores][] =>
  [...changed].filter(([name]) => !rejected.has(name));

/** Applications would probably also reject a new file that failed on another listener. */
function rejectedElsewhere(
  old: Stores,
  next: Stores,
  { changed, rejected }: Review,
): string | undefined {
  const newParts = [certificatesOf, clientCasOf].filter((partOf) => partOf(next) !== partOf(old));
  for (const [name, reason] of rejected) {
    const other = changed.get(name);
    if (other && newParts.some((partOf) => partOf(other) === partOf(next))) return reason;
  }
}

function describeWait(nodes: readonly NodeReadiness[]): string {
  const named = nodes.slice(0, NAMED_NODES_MAX)
    .map(({ id, obstacle }) => `node ${id} ${obstacle ?? "is about to switch"}`);
  if (nodes.length > named.length) named.push(`and ${nodes.length - named.length} more`);
  return "the old and the new files do not accept each other, so the node waits until every " +
    `registered node has matching ones: ${named.join("; ")}`;
}

export class NodeTls {
  readonly listeners = new Map<string, ListenerTls>();
  readonly inUse = new Map<string, Stores>();
  readonly verifier: TlsVerifier;
  /** By listener, the changed files that have passed every check of this node. */
  private pending = new Map<string, Stores>();
  private readonly announcements = new WeakMap<Stores, Announcement>();
  private retry: Timer | null = null;
  /** When the node last adopted files that the other nodes had only announced. */
  private switchedMs = -Infinity;
  private isClosed = false;
  private readonly reloads = new SerialQueue();
  /** At most one reload waits for the one in progress. */
  private waiting: Promise<void> | null = null;
  private warnedMs = -Infinity;
  private isVerifying = false;

  constructor(private readonly options: NodeTlsOptions) {
    this.verifier = new TlsVerifier(this.listeners, options);
  }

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
      if (this.inUse.has(name) || !this.verifier.peerListener(name)) continue;
      this.inUse.set(name, await this.read(name, config));
    }
    this.inspect();
  }

  /** Call it after applying the stored dynamic configs, which must not be compared with the static ones. */
  startVerifying(): void {
    void this.reloads.run(() => Promise.resolve(this.isVerifying = true));
  }

  private async read(name: string, from: BrokerConfig, opened?: TlsSettings): Promise<Stores> {
    const source = { config: this.verifier.configOf(name, from), files: this.options.files };
    const listener = this.listeners.get(name);
    const server = opened ??
      (listener ? await readTlsSettings({ ...listener.source, ...source }) : null);
    const client = await readClientTls(source, server).catch((error) => {
      const isInUse = this.verifier.peerListener(name) && this.inUse.get(name)?.client;
      if (error instanceof ConfigError && !isInUse) return null;
      throw error;
    });
    return { server, client };
  }

  /** Updates the expiry times, and warns about the certificates that are rejected now or soon. */
  private inspect(): void {
    const { clock, logger } = this.options;
    this.warnedMs = clock.now();
    for (const [listener, stores] of this.inUse) {
      for (const reason of new Set(this.verifier.warnings(listener, stores, this.warnedMs))) {
        logger.warn("clients will reject the TLS certificate, now or soon", { listener, reason });
      }
    }
  }

  /** Reads the files that `config` names, and verifies those that have changed, without other nodes. */
  private async review(config: BrokerConfig): Promise<Review> {
    const review = { changed: new Map<string, Stores>(), rejected: new Map<string, string>() };
    for (const [name, old] of this.inUse) {
      try {
        const next = await this.read(name, config);
        if (isSame(old, next)) continue;
        review.changed.set(name, next);
        const problem = this.isVerifying ? await this.verifier.regression(name, old, next) : null;
        if (problem !== null) review.rejected.set(name, problem);
      } catch (error) {
        review.rejected.set(name, (error as Error).message);
      }
    }
    this.holdBack(accepted(review), review);
    return review;
  }

  private holdBack(candidates: readonly [string, Stores][], review: Review): void {
    for (const [name, next] of candidates) {
      const reason = rejectedElsewhere(this.inUse.get(name)!, next, review);
      if (reason !== undefined) review.rejected.set(name, reason);
    }
  }

  /** Describes the files of a listener for the other nodes. */
  announcement(name: string): Announcement {
    const stores = this.pending.get(name) ?? this.inUse.get(name);
    if (stores === undefined || !this.verifier.peerListener(name)) return "unused";
    if (!this.announcements.has(stores)) {
      this.announcements.set(stores, this.verifier.announce(name, stores, this.pending.has(name)));
    }
    return this.announcements.get(stores)!;
  }

  private findReadiness(listener: string, { changed }: Review): Promise<NodeReadiness[]> {
    const clientsOf = (endpoint: string) => {
      const name = this.inUse.get(endpoint)?.client ? endpoint : listener;
      return [this.inUse.get(name), changed.get(name)].flatMap((each) => each?.client ?? []);
    };
    const matches = this.verifier.matcher(listener, changed.get(listener)!);
    return findReadiness({ listener, clientsOf, matches }, this.options);
  }

  /**
   * Rejects the changes that Kafka's rule does not accept, unless every registered node is ready for them. Stores for
   * outgoing connections only are adopted after the servers have switched.
   */
  private async reviewWithPeers(review: Review): Promise<Review & { isSwitch: boolean }> {
    const changes = (this.isVerifying ? accepted(review) : [])
      .filter(([name, next]) => this.verifier.needsOtherNodes(name, this.inUse.get(name)!, next));
    const following = new Map<string, string>();
    let isSwitch = false;
    // The listeners are queried concurrently, because an unresponsive node makes each query time out.
    await Promise.all(changes.map(async ([name, { server }]) => {
      const nodes = await this.findReadiness(name, review);
      const awaited = nodes.filter(({ obstacle }) => obstacle !== null);
      const pending = nodes.filter(({ isPending }) => isPending);
      if (awaited.length > 0) review.rejected.set(name, describeWait(awaited));
      else if (pending.length > 0 && server === null) following.set(name, describeWait(pending));
      else if (pending.length > 0) isSwitch = true;
    }));
    this.holdBack(accepted(review), review);
    return { ...review, rejected: new Map([...review.rejected, ...following]), isSwitch };
  }

  /** Throws `ConfigError` if a dynamic config change names files that a reload would reject. */
  async validate(proposed: BrokerConfig, written: readonly string[]): Promise<void> {
    const { rejected } = await this.reviewWithPeers(await this.review(proposed));
    if (rejected.size === 0) return;
    // A file that is already rejected must not block unrelated changes.
    const known = (await this.reviewWithPeers(await this.review(this.options.config))).rejected;
    for (const [name, reason] of rejected) {
      const prefix = `listener.name.${this.verifier.configOf(name).listener}.ssl.`;
      const key = written.find((each) => each.startsWith(prefix));
      if (key === undefined && known.has(name)) continue;
      throw new ConfigError(key ?? prefix, `invalid TLS settings for listener ${name}: ${reason}`);
    }
  }

  /** Adopts the changed files that pass verification, and reports the others. */
  reload(): Promise<void> {
    return this.waiting ??= this.reloads.run(async () => {
      const { verifier, options: { config, clock, retry } } = this;
      this.waiting = null;
      this.retry?.cancel();
      const review = await this.review(config);
      const valid = this.isVerifying ? accepted(review) : [];
      this.pending = new Map(valid);
      const { changed, rejected, isSwitch } = await this.reviewWithPeers(review);
      if (isSwitch) this.switchedMs = clock.monotonic();
      for (const name of this.inUse.keys()) {
        const next = changed.get(name);
        const remedy = rejected.has(name) && this.pending.has(name) ? WAIT_REMEDY : undefined;
        let reason = rejected.get(name);
        if (reason === undefined && next !== undefined) reason = this.adopt(name, next);
        this.settle(name, reason, remedy);
      }
      // A waiting node retries soon, because the last node to get its files switches immediately.
      const isWaiting = valid.some(([name]) => rejected.has(name));
      if (isWaiting && !this.isClosed) this.retry = clock.schedule(PROBE_INTERVAL_MS, retry);
      const periodsMs = Array.from(
        verifier.expiries.values(),
        ({ lifetimeMs }) => lifetimeMs / INSPECTIONS_PER_LIFETIME,
      );
      if (Math.abs(clock.now() - this.warnedMs) >= Math.min(DAY_MS, ...periodsMs)) this.inspect();
    });
  }

  /** Whether running nodes may be unreachable only because they are about to follow this one. */
  get isSwitching(): boolean {
    return this.options.clock.monotonic() < this.switchedMs + SWITCH_MS_MAX;
  }

  close(): void {
    this.isClosed = true;
    this.retry?.cancel();
  }

  /** Returns the reason if the TLS library rejects the key. */
  private adopt(listener: string, next: Stores): string | undefined {
    this.pending.delete(listener);
    this.announcements.delete(next);
    try {
      this.listeners.get(listener)?.server.renew(next.server!);
    } catch (error) {
      return (error as Error).message;
    }
    const isUsed = this.verifier.peerListener(listener) ||
      !isSame(this.inUse.get(listener)!.server, next.server);
    this.inUse.set(listener, next);
    this.warnedMs = -Infinity;
    if (isUsed) this.options.logger.info("reloaded the TLS key and certificates", { listener });
  }

  private settle(listener: string, reason: string | undefined, remedy?: string): void {
    const { failures, logger } = this.options;
    const credential = `the TLS certificates of listener ${listener}`;
    const message = "failed to reload the TLS key and certificates; keeping the old ones";
    if (reason === undefined) failures.clear(credential);
    else if (failures.report(credential, reason, remedy)) {
      logger.warn(message, { listener, reason });
    }
  }
}
