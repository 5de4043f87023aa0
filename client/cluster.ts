/**
 * A cluster as a client sees it: finds it by bootstrap servers, speaks the newest version that both
 * sides know, and sends each request where it belongs.
 */
import { errorMessage, errorName, isRetriable, KafkaError } from "../protocol/errors.ts";
import type { Connect } from "../lib/net/sockets.ts";
import { type Clock, pause, systemClock } from "../lib/async/clock.ts";
import { EncodeError } from "../protocol/codec/writer.ts";
import { FindCoordinator } from "../protocol/messages/10_find_coordinator.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { Metadata, type MetadataResponse } from "../protocol/messages/03_metadata.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { parseVersions } from "../protocol/schema/versions.ts";
import { ClientConnection, ConnectionError } from "../peers/connection.ts";
import type { PeerConnection } from "../peers/peer_connections.ts";
import { type Address, keyOf, type Node, parseAddress } from "./address.ts";
import { CONNECT_HEDGE_MS, hedge } from "./hedge.ts";
import { STALL_MS, StallWatch } from "./stall_watch.ts";

/** How often something that may pass is tried again, and how long in between, in milliseconds. */
const ATTEMPTS_MAX = 20;
const RETRY_MS = 250;

const API_VERSIONS_VERSION = 3;

/** FindCoordinator's key type for groups. */
const GROUP_KEY = 0;

export interface ClusterOptions {
  /** `host:port`, several separated by commas. */
  readonly bootstrapServers: string;
  readonly clientId?: string;
  readonly requestTimeoutMs?: number;
  readonly clock?: Clock;
  /** How connections are made; over the machine's own network unless given. */
  readonly connect?: Connect;
  /**
   * Opens connections for a client inside a broker's process. They must fail automatically once the
   * other broker is fenced, because such a client does not poll the metadata to find that out.
   */
  readonly open?: (address: Address) => Promise<PeerConnection>;
}

type DecodedMetadata = Decoded<typeof Metadata.response>;
export type TopicMetadata = DecodedMetadata["topics"][number];

interface Broker {
  readonly connection: PeerConnection;
  readonly versions: ReadonlyMap<number, { readonly min: number; readonly max: number }>;
}

/** Throws the error that a code stands for; nothing for 0. An empty message is as good as none. */
export function requireNoError(code: number, message?: string | null): void {
  if (code !== 0) throw new KafkaError(errorName(code), message || undefined);
}

/** Whether an error may be gone when the same is tried again. */
export function mayPass(error: unknown): error is ConnectionError | KafkaError {
  return error instanceof ConnectionError ||
    (error instanceof KafkaError && isRetriable(error.code));
}

export class ClusterClient {
  private readonly brokers = new Map<string, Broker>();
  private readonly opening = new Map<string, Promise<Broker>>();
  private closed = false;
  private readonly addresses = new Map<number, Address>();
  private readonly topics = new Map<string, TopicMetadata>();
  private readonly coordinators = new Map<string, Node>();
  /** Connections whose first response is outstanding. */
  private readonly handshakes = new Set<PeerConnection>();
  /** The broker that last responded to a request that any broker can serve. */
  private preferred: Address | null = null;
  readonly clock: Clock;
  private readonly stalls: StallWatch | null;

  constructor(private readonly options: ClusterOptions) {
    this.clock = options.clock ?? systemClock;
    this.stalls = options.open !== undefined ? null : new StallWatch({
      clock: this.clock,
      liveBrokers: (except) => this.liveBrokers(except),
      disconnect: (key) => this.brokers.get(key)?.connection.close(),
    });
  }

  /** The broker at an address; whoever asks for it at the same time gets the same connection. */
  private broker(address: Address): Promise<Broker> {
    const key = keyOf(address);
    const known = this.brokers.get(key);
    if (known !== undefined && !known.connection.isClosed) return Promise.resolve(known);
    const opening = this.opening.get(key) ?? this.open(address)
      .then((broker) => {
        this.brokers.set(key, broker);
        return broker;
      })
      .finally(() => this.opening.delete(key));
    this.opening.set(key, opening);
    return opening;
  }

  private connect(address: Address): Promise<PeerConnection> {
    const { clientId = "takhin", requestTimeoutMs, clock, connect, open } = this.options;
    if (open !== undefined) return open(address);
    return ClientConnection.connect({ ...address, clientId, requestTimeoutMs, clock, connect });
  }

  private async open(address: Address): Promise<Broker> {
    const connection = await this.connect(address);
    this.handshakes.add(connection);
    try {
      if (this.closed) throw new ConnectionError("the client is closed");
      const answer = await connection.request(ApiVersions, API_VERSIONS_VERSION, {
        clientSoftwareName: "takhin",
        clientSoftwareVersion: "1",
      });
      requireNoError(answer.errorCode);
      if (this.closed) throw new ConnectionError("the client is closed");
      const versions = new Map(
        answer.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [
          apiKey,
          { min: minVersion, max: maxVersion },
        ]),
      );
      return { connection, versions };
    } catch (error) {
      connection.close();
      throw error;
    } finally {
      this.handshakes.delete(connection);
    }
  }

  /** Every known address, starting with those that have an open connection. */
  private candidates(): Address[] {
    const bootstrap = this.options.bootstrapServers.split(",").map(parseAddress);
    const all = [
      ...this.preferred ? [this.preferred] : [],
      ...this.addresses.values(),
      ...bootstrap,
    ];
    const unique = [...new Map(all.map((address) => [keyOf(address), address])).values()];
    return unique.sort((a, b) => Number(this.isOpen(b)) - Number(this.isOpen(a)));
  }

  private isOpen(address: Address): boolean {
    return this.brokers.get(keyOf(address))?.connection.isClosed === false;
  }

  /** Runs a repeatable operation on the first of the brokers that responds, and prefers it from now on. */
  private async onAny<T>(
    candidates: readonly Address[],
    run: (broker: Broker) => T | Promise<T>,
  ): Promise<{ address: Address; result: T }> {
    const attempt = async (address: Address) => ({
      address,
      result: await run(await this.broker(address)),
    });
    const delayMs = candidates.some((each) => this.isOpen(each)) ? STALL_MS : CONNECT_HEDGE_MS;
    const first = await hedge(candidates, attempt, this.clock, this.stalls ? delayMs : Infinity);
    this.preferred = first.address;
    return first;
  }

  private async liveBrokers(except: string): Promise<string[]> {
    // A bootstrap address comes last, because it may be another name of the stalled broker.
    const others = this.candidates().filter((address) => keyOf(address) !== except)
      .sort((a, b) => Number(this.isAdvertised(b)) - Number(this.isAdvertised(a)));
    const { result } = await this.onAny(
      others,
      (broker) => this.send(broker, Metadata, { topics: [] }),
    );
    return result.brokers.map(keyOf);
  }

  private isAdvertised(address: Address): boolean {
    return this.addresses.values().some((each) => keyOf(each) === keyOf(address));
  }

  /** Sends a request to a broker's advertised address. Throws `ConnectionError` if it hangs and is fenced. */
  private async sendTo<Q extends Fields, S extends Fields>(
    address: Address,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    let isAbandoned = false;
    const response = this.broker(address).then((broker) => {
      if (isAbandoned) throw new ConnectionError("the request was abandoned while connecting");
      return this.send(broker, api, body, versionMax);
    });
    const { maxWaitMs = 0 } = body as { maxWaitMs?: number };
    try {
      return await (this.stalls?.watch(keyOf(address), maxWaitMs, response) ?? response);
    } catch (error) {
      isAbandoned = true;
      if (error instanceof ConnectionError) this.forgetRoutes();
      throw error;
    }
  }

  /** Checks now, instead of when they are overdue, whether pending requests wait for a fenced broker. */
  checkPendingRequests(): void {
    this.stalls?.checkAll();
  }

  private async send<Q extends Fields, S extends Fields>(
    { connection, versions }: Broker,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    const own = parseVersions(api.request.versions);
    const theirs = versions.get(api.key);
    const version = Math.min(versionMax ?? own.max, theirs?.max ?? -1);
    if (theirs === undefined || version < Math.max(own.min, theirs.min)) {
      throw new KafkaError("UNSUPPORTED_VERSION", `The broker does not serve ${api.name}`);
    }
    try {
      return await connection.request(api, version, body);
    } catch (error) {
      if (!(error instanceof EncodeError) || version === own.max) throw error;
      const why = `The broker's ${api.name} is too old for what is asked: ${error.message}`;
      throw new KafkaError("UNSUPPORTED_VERSION", why);
    }
  }

  /** Asks any broker; requests for the controller are forwarded by it. */
  async ask<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    if (api.key === Metadata.key || api.key === FindCoordinator.key) {
      return (await this.onAny(this.candidates(), (broker) => this.send(broker, api, body))).result;
    }
    // Other requests may change something, so only the connection attempts are hedged.
    const { address, result: broker } = await this.onAny(this.candidates(), (broker) => broker);
    return this.isAdvertised(address)
      ? this.sendTo(address, api, body)
      : this.send(broker, api, body);
  }

  /** Asks the leader of a partition. Throws a retriable `KafkaError` where there is none. */
  async askLeader<Q extends Fields, S extends Fields>(
    topic: string,
    partition: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const [leader] = (await this.leaders(topic, [partition])).keys();
    return this.sendTo(this.addresses.get(leader)!, api, body);
  }

  /** Asks a certain broker, in no newer version than `versionMax`. */
  askNode<Q extends Fields, S extends Fields>(
    node: Node,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    return this.sendTo(node, api, body, versionMax);
  }

  /**
   * Asks the coordinator of a group, in no newer version than `versionMax`. Throws a retriable
   * `KafkaError` where there is none at present.
   */
  async askCoordinator<Q extends Fields, S extends Fields>(
    groupId: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    versionMax?: number,
  ): Promise<Decoded<Message<S>>> {
    const node = await this.coordinator(groupId);
    return this.sendTo(node, api, body, versionMax);
  }

  /** Who coordinates a group, as last told. Throws as `askCoordinator` does. */
  async coordinator(groupId: string): Promise<Node> {
    const known = this.coordinators.get(groupId);
    if (known !== undefined) return known;
    const answer = await this.ask(FindCoordinator, {
      keyType: GROUP_KEY,
      coordinatorKeys: [groupId],
    });
    const [{ errorCode, errorMessage, nodeId: id, host, port }] = answer.coordinators;
    requireNoError(errorCode, errorMessage);
    const node = { id, host, port };
    this.coordinators.set(groupId, node);
    return node;
  }

  /** The brokers of the cluster. */
  async nodes(): Promise<Node[]> {
    const { brokers } = await this.metadata([]);
    return brokers.map(({ nodeId: id, host, port }) => ({ id, host, port }));
  }

  /** Partitions of a topic by the node that leads them. Throws as `askLeader` does. */
  async leaders(topic: string, partitions: readonly number[]): Promise<Map<number, number[]>> {
    const known = (await this.topic(topic)).partitions;
    return Map.groupBy(partitions, (partition) => {
      const found = known.find(({ partitionIndex }) => partitionIndex === partition);
      if (found === undefined) {
        throw new KafkaError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `${topic} has no partition ${partition}`,
        );
      }
      if (this.addresses.has(found.leaderId)) return found.leaderId;
      this.forget(topic);
      throw new KafkaError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    });
  }

  /** The topic's metadata, as last told. Throws UNKNOWN_TOPIC_OR_PARTITION. */
  async topic(name: string): Promise<TopicMetadata> {
    const known = this.topics.get(name);
    if (known !== undefined) return known;
    const [topic] = (await this.metadata([name])).topics;
    requireNoError(topic.errorCode, `topic ${name}: ${errorMessage(topic.errorCode)}`);
    this.topics.set(name, topic);
    return topic;
  }

  /** Has the topic's metadata asked for again, after an error. */
  forget(topic: string): void {
    this.topics.delete(topic);
  }

  /** Metadata of the given topics, or of all. */
  async metadata(
    names: readonly string[] | null,
    allowAutoTopicCreation = false,
  ): Promise<DecodedMetadata> {
    const answer = await this.ask(Metadata, {
      topics: names === null ? null : names.map((name) => ({ name })),
      allowAutoTopicCreation,
    });
    for (const { nodeId, host, port } of answer.brokers) this.addresses.set(nodeId, { host, port });
    return answer;
  }

  /**
   * Runs something again while its error may pass, for some seconds. What is remembered of leaders and
   * coordinators is asked for anew.
   */
  async retrying<T>(run: () => Promise<T>): Promise<T> {
    for (let attempt = 1;; attempt++) {
      try {
        return await run();
      } catch (error) {
        if (!mayPass(error) || attempt === ATTEMPTS_MAX) throw error;
        this.forgetRoutes();
        await pause(this.clock, RETRY_MS);
      }
    }
  }

  private forgetRoutes(): void {
    this.topics.clear();
    this.coordinators.clear();
  }

  close(): void {
    this.closed = true;
    for (const { connection } of this.brokers.values()) connection.close();
    for (const connection of this.handshakes) connection.close();
    this.brokers.clear();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

export { type Address, AddressError, type Node, parseAddress } from "./address.ts";
export { ConnectionError };
export type { MetadataResponse };
