/**
 * The client's view of a cluster: it discovers brokers from the bootstrap servers, negotiates API
 * versions, and routes each request to the right broker.
 */
import {
  codeOf,
  ErrorCode,
  errorMessage,
  errorName,
  isRetriable,
  KafkaError,
} from "../protocol/errors.ts";
import { backoffMs } from "../lib/async/backoff.ts";
import { type Random, systemRandom } from "../lib/random.ts";
import type { Connect } from "../lib/net/sockets.ts";
import { type Clock, sleep, systemClock } from "../lib/async/clock.ts";
import { FindCoordinator } from "../protocol/messages/10_find_coordinator.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { Metadata } from "../protocol/messages/03_metadata.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { ClientConnection, ConnectionError } from "../peers/connection.ts";
import type { PeerConnection } from "../peers/peer_connections.ts";
import { type Address, addressKey, type Node, parseAddress } from "./address.ts";
import { CONNECT_HEDGE_MS, hedge } from "./hedge.ts";
import { Lookups, type ViewOptions } from "./lookup/lookups.ts";
import { type DecodedMetadata, nodesOf } from "./lookup/views.ts";
import { STALL_MS, StallWatch } from "./stall_watch.ts";
import { OUTAGE_MS, type Throttle, Throttling, type ThrottlingOptions } from "./throttling.ts";
import {
  type Broker,
  needsController,
  negotiateVersion,
  sendNegotiated,
} from "./versions/negotiation.ts";

/** The attempt limit and the backoff for retriable errors. */
const ATTEMPTS_MAX = 20;
const RETRY_BACKOFF_MS = 250;

/** With `retryTimeoutMs`, the backoff starts here and doubles up to `RETRY_BACKOFF_MS`. */
const RETRY_BACKOFF_MS_MIN = 10;

const API_VERSIONS_VERSION = 3;

/** A broker responds in order, so only requests that it does not hold can use a shared connection. */
const SHARED_APIS: ReadonlySet<string> = new Set([
  "Metadata",
  "FindCoordinator",
  "DescribeConfigs",
  "Heartbeat",
  "ShareGroupHeartbeat",
]);

/**
 * An isolated broker holds these until the request timeout, and forwards them if it reaches the controller by then.
 * Sending one again could therefore apply it twice, so a client checks the broker before the first.
 */
const FORWARDED_APIS: ReadonlySet<string> = new Set([
  "AddRaftVoter",
  "AlterClientQuotas",
  "AlterPartitionReassignments",
  "AlterUserScramCredentials",
  "CreateAcls",
  "CreatePartitions",
  "CreateTopics",
  "DeleteAcls",
  "DeleteTopics",
  "DescribeQuorum",
  "ElectLeaders",
  "IncrementalAlterConfigs",
  "ListPartitionReassignments",
  "RemoveRaftVoter",
  "UnregisterBroker",
  "UnregisterController",
  "UpdateFeatures",
]);

/** A long-lived admin client can see any number of groups and transactional IDs. */
export const CACHED_COORDINATORS_MAX = 10_000;

/** FindCoordinator's key types. */
const KEY_TYPES = { group: 0, transaction: 1 } as const;

export interface ClusterOptions extends ThrottlingOptions {
  /** Comma-separated `host:port` addresses. */
  readonly bootstrapServers: string;
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  /** How long an operation is retried, like `delivery.timeout.ms` (default: 20 attempts in about 5 seconds). */
  readonly retryTimeoutMs?: number;
  /** Called with each error that `withRetries` retries. */
  readonly onRetry?: (error: Error) => void;
  /** Called once an operation has failed for `OUTAGE_MS`, unless another one is already in that state. */
  readonly onOutage?: (error: Error) => void;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Opens connections (default: the operating system's network). */
  readonly connect?: Connect;
  /**
   * Opens connections for a client inside a broker's process. They must fail automatically once the
   * other broker is fenced, because such a client does not poll the metadata to find that out. Such a
   * client never prefers another broker, because only its own node can forward the caller's principal.
   */
  readonly open?: (address: Address) => Promise<PeerConnection>;
  /** Wraps each connection that `connect` opens. It is replaced once the wrapper reports it as closed. */
  readonly wrap?: (connection: PeerConnection) => PeerConnection;
  /** Returns a client with the same connection options, if there is one. Its connections carry `SHARED_APIS`. */
  readonly shared?: () => ClusterClient | undefined;
  readonly onClose?: () => void;
  /** Runs on each new connection before any other request uses it. If it rejects, the connection is closed. */
  readonly verify?: (broker: Broker, address: Address) => Promise<void>;
}

export type TopicMetadata = DecodedMetadata["topics"][number];

/** The cluster's metadata lacks a topic. A leader returns the same error code if it lacks only a partition. */
export class MissingTopicError extends KafkaError {
  constructor(readonly topic: string) {
    const reason = errorMessage(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    super("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic}: ${reason}`);
  }
}

/**
 * Throws a `KafkaError` unless the code is NONE. An empty message is replaced by the default one.
 */
export function requireNoError(code: number, message?: string | null): void {
  if (code !== 0) throw new KafkaError(errorName(code), message || undefined);
}

/** Whether a retry may succeed. */
export function isRetriableError(error: unknown): error is ConnectionError | KafkaError {
  return error instanceof ConnectionError ||
    (error instanceof KafkaError && isRetriable(error.code));
}

export class ClusterClient {
  private readonly brokers = new Map<string, Broker>();
  private readonly opening = new Map<string, Promise<Broker>>();
  private closed = false;
  private readonly addresses = new Map<number, Address>();
  private readonly topics = new Map<string, TopicMetadata>();
  private readonly loadingTopics = new Map<string, Promise<TopicMetadata>>();
  private readonly coordinators = new Map<string, Node>();
  /** A pending socket would keep the process alive after `close`, until its timeout. */
  private readonly attempts = new Set<AbortController>();
  /** Connections whose first response is outstanding. */
  private readonly handshakes = new Set<PeerConnection>();
  /** The broker that last responded to a request that any broker can serve. */
  private preferred: Address | null = null;
  /** The last error that `withRetries` retried, with its monotonic time. It explains a timeout. */
  lastRetry: { readonly error: Error; readonly atMs: number } | null = null;
  /** The live brokers in the last Metadata response of this client, or of one that shares its connections. */
  lastBrokers: { readonly nodes: readonly Node[]; readonly atMs: number } | null = null;
  readonly clock: Clock;
  readonly throttling: Throttling;
  private readonly stalls: StallWatch | null;
  private readonly lookups: Lookups;

  constructor(private readonly options: ClusterOptions) {
    this.clock = options.clock ?? systemClock;
    this.throttling = new Throttling(this.clock, options);
    this.stalls = options.open !== undefined ? null : new StallWatch({
      clock: this.clock,
      liveBrokers: (except) => this.liveBrokers(except),
      disconnect: (key) => [this, this.shared].forEach((it) => it?.disconnect(key)),
    });
    this.lookups = new Lookups({
      clock: this.clock,
      sendToAny: (api, body) =>
        this.onAny(this.candidates(), (broker) => sendNegotiated(broker, api, body), api.name),
      sendTo: async (address, api, body) =>
        sendNegotiated(await this.broker(address, api.name), api, body),
      prefer: (address) => {
        if (options.open !== undefined) return;
        this.prefer(address);
        // The other cached routes came from the stale broker too.
        this.invalidateRoutes();
      },
    });
  }

  private get shared(): ClusterClient | undefined {
    return this.closed ? undefined : this.options.shared?.();
  }

  /** Returns the connection to a broker. Concurrent callers share one connection attempt. */
  private broker(address: Address, apiName = ""): Promise<Broker> {
    const key = addressKey(address);
    const shared = SHARED_APIS.has(apiName) ? this.shared : undefined;
    // A heartbeat must not wait for a quota's delay or for a slow request of another client.
    if (shared && !shared.brokers.get(key)?.connection.isBacklogged) return shared.broker(address);
    const cached = this.brokers.get(key);
    if (cached !== undefined && !cached.connection.isClosed) return Promise.resolve(cached);
    cached?.connection.close();
    const opening = this.opening.get(key) ?? this.open(address)
      .then((broker) => {
        this.brokers.set(key, broker);
        return broker;
      })
      .finally(() => this.opening.delete(key));
    this.opening.set(key, opening);
    return opening;
  }

  private async connect(address: Address): Promise<PeerConnection> {
    if (this.closed) throw new ConnectionError("the client is closed");
    const { clientId = "takhin", requestTimeoutMs, clock, connect, open } = this.options;
    if (open !== undefined) return await open(address);
    const attempt = new AbortController();
    const options = { clientId, requestTimeoutMs, clock, connect, signal: attempt.signal };
    const onThrottle = (throttle: Throttle) => this.throttling.note(throttle);
    this.attempts.add(attempt);
    try {
      const connection = await ClientConnection.connect({ ...address, ...options, onThrottle });
      return this.options.wrap?.(connection) ?? connection;
    } finally {
      this.attempts.delete(attempt);
    }
  }

  private async open(address: Address): Promise<Broker> {
    const connection = await this.connect(address);
    this.handshakes.add(connection);
    try {
      if (this.closed) throw new ConnectionError("the client is closed");
      const response = await connection.request(ApiVersions, API_VERSIONS_VERSION, {
        clientSoftwareName: "takhin",
        clientSoftwareVersion: "1",
      });
      requireNoError(response.errorCode);
      const versions = new Map(
        response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [
          apiKey,
          { min: minVersion, max: maxVersion },
        ]),
      );
      if (this.options.verify) await this.options.verify({ connection, versions }, address);
      if (this.closed) throw new ConnectionError("the client is closed");
      return { connection, versions };
    } catch (error) {
      connection.close();
      throw error;
    } finally {
      this.handshakes.delete(connection);
    }
  }

  /** Every known address, starting with the client's own node, or with those that have an open connection. */
  private candidates(): Address[] {
    const bootstrap = this.options.bootstrapServers.split(",").map(parseAddress);
    if (this.options.open !== undefined) return [...bootstrap, ...this.addresses.values()];
    const all = [
      ...this.preferred ? [this.preferred] : [],
      ...this.addresses.values(),
      ...bootstrap,
    ];
    const unique = [...new Map(all.map((address) => [addressKey(address), address])).values()];
    const owner = this.shared ?? this;
    return unique.sort((a, b) => Number(owner.isOpen(b)) - Number(owner.isOpen(a)));
  }

  private isOpen(address: Address): boolean {
    return this.brokers.get(addressKey(address))?.connection.isClosed === false;
  }

  /** Runs a repeatable operation on the first of the brokers that responds, and prefers it from now on. */
  private async onAny<T>(
    candidates: readonly Address[],
    run: (broker: Broker) => T | Promise<T>,
    apiName?: string,
  ): Promise<{ address: Address; result: T }> {
    const attempt = async (address: Address) => ({
      address,
      result: await run(await this.broker(address, apiName)),
    });
    const owner = this.shared ?? this;
    const delayMs = candidates.some((each) => owner.isOpen(each)) ? STALL_MS : CONNECT_HEDGE_MS;
    const { preferred } = this;
    const first = await hedge(candidates, attempt, this.clock, this.stalls ? delayMs : Infinity);
    // A response that was already in flight must not lead back to a broker that a lookup has left.
    if (this.preferred === preferred) this.prefer(first.address);
    return first;
  }

  private async liveBrokers(except: string): Promise<string[]> {
    // A bootstrap address comes last, because it may be another name of the stalled broker.
    const others = this.candidates().filter((address) => addressKey(address) !== except)
      .sort((a, b) => Number(this.isAdvertised(b)) - Number(this.isAdvertised(a)));
    const { result } = await this.onAny(
      others,
      (broker) => sendNegotiated(broker, Metadata, { topics: [] }),
      Metadata.name,
    );
    return result.brokers.map(addressKey);
  }

  private isAdvertised(address: Address): boolean {
    return [...this.addresses.values()].some((each) => addressKey(each) === addressKey(address));
  }

  /** Sends a request to a broker's advertised address. Throws `ConnectionError` if it hangs and is fenced. */
  private async sendTo<Q extends Fields, S extends Fields>(
    address: Address,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    let isAbandoned = false;
    const response = this.broker(address, api.name).then((broker) => {
      if (isAbandoned) throw new ConnectionError("the request was abandoned while connecting");
      return sendNegotiated(broker, api, body, versionMax);
    });
    const { maxWaitMs = 0 } = body as { maxWaitMs?: number };
    try {
      return await (this.stalls?.watch(addressKey(address), maxWaitMs, response) ?? response);
    } catch (error) {
      isAbandoned = true;
      this.noteFailure(error);
      if (error instanceof ConnectionError) this.invalidateRoutes();
      throw error;
    }
  }

  /** Sends the requests that any broker can serve to this one, for as long as it responds. */
  prefer(address: Address): void {
    if (this.preferred && addressKey(this.preferred) === addressKey(address)) return;
    this.preferred = address;
  }

  /**
   * Reports the error of a request, for callers that retry without `withRetries`. If stale metadata can cause
   * it, another broker must confirm the next lookup that returns the same leaders or coordinator.
   */
  noteFailure(error: unknown): void {
    this.lookups.noteFailure(error);
  }

  /** Checks now, instead of when they are overdue, whether pending requests wait for a fenced broker. */
  checkPendingRequests(): void {
    this.stalls?.checkAll();
  }

  /** Throws UNSUPPORTED_VERSION if a request would. It is for dry runs, and for checks before a first change. */
  async requireApi<Q extends Fields, S extends Fields>(api: Api<Q, S>): Promise<void> {
    negotiateVersion((await this.onAny(this.candidates(), (broker) => broker)).result, api);
  }

  /** Returns the version in which a broker would receive a request. */
  async versionOn<Q extends Fields, S extends Fields>(node: Node, api: Api<Q, S>): Promise<number> {
    const opening = this.broker(node);
    return negotiateVersion(
      await (this.stalls?.watch(addressKey(node), 0, opening) ?? opening),
      api,
    );
  }

  /** Returns the controller of a cluster in ZooKeeper mode. It is not cached, because it can move. */
  private async controller(): Promise<Address> {
    const { controllerId } = await this.metadata([]);
    const address = this.addresses.get(controllerId);
    if (address !== undefined) return address;
    throw new KafkaError("NOT_CONTROLLER", "The cluster has no active controller");
  }

  /** Connects to any broker. If there is a reason for doubt, another one first confirms that it is not fenced. */
  private async chooseBroker(apiName: string): Promise<{ address: Address; result: Broker }> {
    const connect = () => this.onAny(this.candidates(), (broker) => broker, apiName);
    const chosen = await connect();
    // A controller listener has no Metadata API.
    if (this.options.open !== undefined || !chosen.result.versions.has(Metadata.key)) return chosen;
    const hasAlternative = this.options.bootstrapServers.includes(",");
    if (hasAlternative && FORWARDED_APIS.has(apiName)) this.lookups.doubtUnconfirmedBrokers();
    if (!this.lookups.areBrokersDoubtful) return chosen;
    await this.metadata([]);
    return await connect();
  }

  /** Sends a request to any broker, or to the controller if that broker would not forward it. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    if (api.key === Metadata.key) return await this.lookups.metadata(body as never) as never;
    if (api.key === FindCoordinator.key) {
      return await this.lookups.coordinators(body as never) as never;
    }
    // Other requests may change something, so only the connection attempts are hedged.
    const { address, result: broker } = await this.chooseBroker(api.name);
    if (needsController(broker, api.name)) return this.sendTo(await this.controller(), api, body);
    return this.isAdvertised(address)
      ? this.sendTo(address, api, body)
      : sendNegotiated(broker, api, body);
  }

  /**
   * Sends a request to a partition's leader. Throws a retriable `KafkaError` if it has no leader.
   */
  async sendToLeader<Q extends Fields, S extends Fields>(
    topic: string,
    partition: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    const [leader] = (await this.leaders(topic, [partition])).keys();
    return this.sendTo(this.addresses.get(leader)!, api, body, versionMax);
  }

  /** Opens the connection that `sendToLeader` will use, and throws like it. */
  async connectToLeader(topic: string, partition: number): Promise<void> {
    const [leader] = (await this.leaders(topic, [partition])).keys();
    const address = this.addresses.get(leader)!;
    if (this.isOpen(address)) return;
    const opening = this.broker(address);
    await (this.stalls?.watch(addressKey(address), 0, opening) ?? opening);
  }

  /** Sends a request to a specific broker, using at most `versionMax`. */
  sendToNode<Q extends Fields, S extends Fields>(
    node: Node,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    return this.sendTo(node, api, body, versionMax);
  }

  /**
   * Sends a request to a group's coordinator, using at most `versionMax`. Throws a retriable
   * `KafkaError` if no coordinator is available.
   */
  async sendToCoordinator<Q extends Fields, S extends Fields>(
    groupId: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    const node = await this.coordinator(groupId);
    return this.sendTo(node, api, body, versionMax);
  }

  /**
   * Returns the coordinator of a group or a transactional ID, from the cache if possible. Throws like
   * `sendToCoordinator`.
   */
  async coordinator(key: string, type: keyof typeof KEY_TYPES = "group"): Promise<Node> {
    const cached = this.coordinators.get(`${type}:${key}`);
    if (cached !== undefined) return cached;
    const response = await this.request(FindCoordinator, {
      keyType: KEY_TYPES[type],
      coordinatorKeys: [key],
    });
    const [{ errorCode, errorMessage, nodeId: id, host, port }] = response.coordinators;
    requireNoError(errorCode, errorMessage);
    const node = { id, host, port };
    if (this.coordinators.size >= CACHED_COORDINATORS_MAX) this.coordinators.clear();
    this.coordinators.set(`${type}:${key}`, node);
    return node;
  }

  /** Evicts a group's cached coordinator after an error; see `noteFailure`. */
  invalidateCoordinator(groupId: string, cause?: unknown): void {
    this.noteFailure(cause);
    this.coordinators.delete(`group:${groupId}`);
  }

  /** Returns the live brokers. */
  async nodes(): Promise<Node[]> {
    return nodesOf(await this.metadata([]));
  }

  /** Groups a topic's partitions by leader ID. Throws like `sendToLeader`. */
  async leaders(topic: string, partitions: readonly number[]): Promise<Map<number, number[]>> {
    const all = (await this.topic(topic)).partitions;
    return Map.groupBy(partitions, (partition) => {
      const found = all.find(({ partitionIndex }) => partitionIndex === partition);
      if (found === undefined) {
        throw new KafkaError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `${topic} has no partition ${partition}`,
        );
      }
      if (this.addresses.has(found.leaderId)) return found.leaderId;
      this.invalidateTopic(topic);
      throw new KafkaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    });
  }

  /**
   * Returns a topic's metadata, from the cache if possible. Concurrent callers share one request, because
   * there can be one caller per partition. Throws `MissingTopicError`.
   */
  async topic(name: string): Promise<TopicMetadata> {
    const cached = this.topics.get(name);
    if (cached !== undefined) return cached;
    const earlier = this.loadingTopics.get(name);
    if (earlier === undefined) return await this.loadTopic(name);
    try {
      return await earlier;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      // The request predates this call, so the topic may have been created since.
      return await (this.loadingTopics.get(name) ?? this.loadTopic(name));
    }
  }

  private loadTopic(name: string): Promise<TopicMetadata> {
    const isCurrent = () => this.loadingTopics.get(name) === loading;
    const loading: Promise<TopicMetadata> = this.metadata([name]).then(({ topics: [topic] }) => {
      const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (isMissing) throw new MissingTopicError(name);
      requireNoError(topic.errorCode, `topic ${name}: ${errorMessage(topic.errorCode)}`);
      // A response that was requested before an invalidation may name the old leaders.
      if (isCurrent()) this.topics.set(name, topic);
      return topic;
    }).finally(() => {
      if (isCurrent()) this.loadingTopics.delete(name);
    });
    this.loadingTopics.set(name, loading);
    return loading;
  }

  /** Evicts a topic's cached metadata. `cause` is the error that requires it, if there is one; see `noteFailure`. */
  invalidateTopic(topic: string, cause?: unknown): void {
    this.noteFailure(cause);
    this.topics.delete(topic);
    this.loadingTopics.delete(topic);
  }

  /** Fetches the metadata of the given topics, or of all topics if `names` is null. Leader epochs do not decrease. */
  async metadata(
    names: readonly string[] | null,
    allowAutoTopicCreation = false,
  ): Promise<DecodedMetadata> {
    const response = await this.request(Metadata, {
      topics: names === null ? null : names.map((name) => ({ name })),
      allowAutoTopicCreation,
    });
    this.learnBrokers(response);
    return response;
  }

  private learnBrokers(response: DecodedMetadata): void {
    if (response.errorCode === ErrorCode.REBOOTSTRAP_REQUIRED) {
      this.rebootstrap();
      throw new ConnectionError("the broker requires a new connection to the bootstrap servers");
    }
    for (const { nodeId, host, port } of response.brokers) {
      this.addresses.set(nodeId, { host, port });
    }
    (this.shared ?? this).lastBrokers = { nodes: nodesOf(response), atMs: this.clock.monotonic() };
  }

  /**
   * Returns the topics' metadata, followed by the views of other brokers. It finds a deposed leader that causes no
   * error. The client adopts the newest view.
   */
  async readViews(names: readonly string[], options: ViewOptions): Promise<DecodedMetadata[]> {
    const topics = names.map((name) => ({ name }));
    const views = await this.lookups.readViews({ topics, allowAutoTopicCreation: false }, options);
    this.learnBrokers(views[0]);
    return views;
  }

  /**
   * Retries an operation while it fails with a retriable error, until the timeout expires or the client is
   * closed. If the timeout is null, it makes `ATTEMPTS_MAX` attempts, however long each takes. Cached leaders and
   * coordinators are cleared before each retry.
   */
  async withRetries<T>(
    run: () => Promise<T>,
    timeoutMs: number | null = this.options.retryTimeoutMs ?? null,
  ): Promise<T> {
    const { clock, throttling, options: { random = systemRandom } } = this;
    const startMs = clock.monotonic();
    let firstFailureMs: number | undefined;
    let isOutage = false;
    try {
      for (let attempt = 1;; attempt++) {
        try {
          return await run();
        } catch (error) {
          this.noteFailure(error);
          const nowMs = clock.monotonic();
          firstFailureMs ??= nowMs;
          const startsOutage = !isOutage && nowMs - firstFailureMs >= OUTAGE_MS;
          if (startsOutage) {
            isOutage = true;
            throttling.outages++;
          }
          const isExhausted = timeoutMs === null
            ? attempt === ATTEMPTS_MAX
            : timeoutMs === 0 || nowMs >= Math.max(startMs, throttling.timeoutStartMs) + timeoutMs;
          if (!isRetriableError(error) || isExhausted || this.closed) throw error;
          this.lastRetry = { error, atMs: nowMs };
          this.options.onRetry?.(error);
          if (startsOutage && throttling.outages === 1) this.options.onOutage?.(error);
          // The previous transaction's markers are still being written, and the routes are valid.
          if (codeOf(error) !== ErrorCode.CONCURRENT_TRANSACTIONS) this.invalidateRoutes();
          const delayMs = timeoutMs === null
            ? RETRY_BACKOFF_MS
            : backoffMs(attempt - 1, RETRY_BACKOFF_MS_MIN, RETRY_BACKOFF_MS, random);
          await sleep(clock, delayMs);
        }
      }
    } finally {
      if (isOutage) throttling.outages--;
    }
  }

  /** Fails the requests in flight, by default to every broker. Later ones connect again. */
  disconnect(key?: string): void {
    for (const each of key ? [key] : this.brokers.keys()) {
      this.brokers.get(each)?.connection.close();
    }
  }

  /** Discards all discovered brokers (KIP-1102). If they are merely unreachable, `candidates` suffices. */
  private rebootstrap(): void {
    this.disconnect();
    this.shared?.disconnect();
    this.addresses.clear();
    this.preferred = null;
    this.lookups.clear();
    this.invalidateRoutes();
  }

  private invalidateRoutes(): void {
    this.topics.clear();
    this.loadingTopics.clear();
    this.coordinators.clear();
  }

  get isClosed(): boolean {
    return this.closed;
  }

  close(): void {
    this.closed = true;
    for (const attempt of this.attempts) attempt.abort(new Error("the client is closed"));
    this.disconnect();
    for (const connection of this.handshakes) connection.close();
    this.options.onClose?.();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

export { type Address, AddressError, type Node, parseAddress } from "./address.ts";
export { ConnectionError };
