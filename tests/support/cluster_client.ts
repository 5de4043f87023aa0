/** A client for an in-process test cluster that finds leaders and coordinators. */
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { ErrorCode, errorName, isRetriable } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { NotListeningError, type TestCluster } from "./test_cluster.ts";
import { NoResponseError, type WireClient } from "./wire_client.ts";

/** Limits the retries after retriable errors. */
const RETRIES_MAX = 200;
const RETRY_MS = 20;

export const GROUP = 0;
export const TRANSACTION = 1;

export class ClusterClient {
  private readonly clients = new Map<number, WireClient>();
  /** Each connection has one request in flight at a time. */
  private readonly queues = new WeakMap<WireClient, SerialQueue>();

  constructor(private readonly cluster: TestCluster) {}

  /** Returns a connection to a node. Throws if the node is not listening. */
  node(id: number): WireClient {
    const cached = this.clients.get(id);
    if (cached !== undefined) return cached;
    const client = this.cluster.connect(this.cluster.nodes.find((node) => node.id === id)!);
    this.clients.set(id, client);
    return client;
  }

  /** Returns a connection to any running node. */
  private anyNode(): WireClient {
    return this.node(this.cluster.nodes.find(({ broker }) => broker !== null)!.id);
  }

  /** Kills a node as `kill -9` would. */
  kill(id: number): void {
    const node = this.cluster.nodes.find((node) => node.id === id)!;
    node.broker!.abandon();
    node.broker = null;
    this.clients.delete(id);
  }

  /** Waits for the retry backoff. */
  backOff(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }

  /** Retries a request until it gets a response for which `codeOf` returns no retriable error. */
  async request<Q extends Fields, S extends Fields>(
    connect: () => WireClient | Promise<WireClient>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (let retries = 0;; retries++) {
      const response = await this.tryRequest(connect, api, version, body);
      const code = response === null ? ErrorCode.NETWORK_EXCEPTION : codeOf(response);
      if (response !== null && !isRetriable(code)) return response;
      if (retries === RETRIES_MAX) {
        throw new Error(`${api.name}: retries exhausted with ${errorName(code)}`);
      }
      await this.backOff();
    }
  }

  /** Returns null if the node is unreachable. */
  private async tryRequest<Q extends Fields, S extends Fields>(
    connect: () => WireClient | Promise<WireClient>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>> | null> {
    try {
      const client = await connect();
      const queue = this.queues.get(client) ?? new SerialQueue();
      this.queues.set(client, queue);
      return await queue.run(() => client.request(api, version, body));
    } catch (error) {
      const isUnreachable = error instanceof NoResponseError ||
        error instanceof NotListeningError ||
        error instanceof Deno.errors.BrokenPipe;
      if (!isUnreachable) throw error;
      return null;
    }
  }

  /** Returns a connection to the partition's leader. */
  async leader(topic: string, partition: number): Promise<WireClient> {
    const { topics: [{ partitions }] } = await this.request(
      () => this.anyNode(),
      Metadata,
      12,
      { topics: [{ name: topic }] },
      ({ topics: [{ errorCode, partitions }] }) => errorCode || partitions[partition].errorCode,
    );
    return this.node(partitions.find((each) => each.partitionIndex === partition)!.leaderId);
  }

  /**
   * Returns the coordinator of a group or transactional ID, according to node `via` or any node.
   */
  async coordinator(keyType: number, key: string, via?: number): Promise<number> {
    const { coordinators } = await this.request(
      () => via === undefined ? this.anyNode() : this.node(via),
      FindCoordinator,
      4,
      { keyType, coordinatorKeys: [key] },
      ({ coordinators: [{ errorCode }] }) => errorCode,
    );
    const [{ errorCode, nodeId, port }] = coordinators;
    if (errorCode !== ErrorCode.NONE) throw new Error(errorName(errorCode));
    if (port !== this.cluster.clientPort(nodeId)) {
      throw new Error(`wrong port ${port} for node ${nodeId}`);
    }
    return nodeId;
  }

  /** Sends a request to the coordinator of a group or transactional ID. */
  atCoordinator<Q extends Fields, S extends Fields>(
    [keyType, key]: readonly [number, string],
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    const connect = async () => this.node(await this.coordinator(keyType, key));
    return this.request(connect, api, version, body, codeOf);
  }
}
