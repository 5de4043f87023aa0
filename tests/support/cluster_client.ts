/** A client of all nodes of a cluster in the test's own process: it finds leaders and coordinators. */
import { OneAtATime } from "../../lib/async/serial_queue.ts";
import { ErrorCode, errorName, isRetriable } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { NotListeningError, type TestCluster } from "./test_cluster.ts";
import { NoAnswerError, type WireClient } from "./wire_client.ts";

/** How long a client goes on asking where the answer is "later". */
const RETRIES_MAX = 200;
const RETRY_MS = 20;

export const GROUP = 0;
export const TRANSACTION = 1;

export class ClusterClient {
  private readonly clients = new Map<number, WireClient>();
  /** A connection answers one request after the other. */
  private readonly turns = new WeakMap<WireClient, OneAtATime>();

  constructor(private readonly cluster: TestCluster) {}

  /** A connection to a node. Throws where it does not listen. */
  node(id: number): WireClient {
    const known = this.clients.get(id);
    if (known !== undefined) return known;
    const client = this.cluster.connect(this.cluster.nodes.find((node) => node.id === id)!);
    this.clients.set(id, client);
    return client;
  }

  /** Any node that runs. */
  private anyNode(): WireClient {
    return this.node(this.cluster.nodes.find(({ broker }) => broker !== null)!.id);
  }

  /** Ends a node as `kill -9` does. */
  kill(id: number): void {
    const node = this.cluster.nodes.find((node) => node.id === id)!;
    node.broker!.abandon();
    node.broker = null;
    this.clients.delete(id);
  }

  /** Lets the nodes go on, before they are asked again. */
  pause(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }

  /** Asks until there is an answer, and `codeOf` finds no error in it that would pass. */
  async ask<Q extends Fields, S extends Fields>(
    where: () => WireClient | Promise<WireClient>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (answer: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (let retries = 0;; retries++) {
      const answer = await this.tryToAsk(where, api, version, body);
      const code = answer === null ? ErrorCode.NETWORK_EXCEPTION : codeOf(answer);
      if (answer !== null && !isRetriable(code)) return answer;
      if (retries === RETRIES_MAX) throw new Error(`${api.name}: ${errorName(code)} for ever`);
      await this.pause();
    }
  }

  /** Null where the node has gone. */
  private async tryToAsk<Q extends Fields, S extends Fields>(
    where: () => WireClient | Promise<WireClient>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>> | null> {
    try {
      const client = await where();
      const turns = this.turns.get(client) ?? new OneAtATime();
      this.turns.set(client, turns);
      return await turns.run(() => client.request(api, version, body));
    } catch (error) {
      const isGone = error instanceof NoAnswerError || error instanceof NotListeningError ||
        error instanceof Deno.errors.BrokenPipe;
      if (!isGone) throw error;
      return null;
    }
  }

  /** The node that leads a partition, as any node knows it. */
  async leader(topic: string, partition: number): Promise<WireClient> {
    const { topics: [{ partitions }] } = await this.ask(
      () => this.anyNode(),
      Metadata,
      12,
      { topics: [{ name: topic }] },
      ({ topics: [{ errorCode, partitions }] }) => errorCode || partitions[partition].errorCode,
    );
    return this.node(partitions.find((each) => each.partitionIndex === partition)!.leaderId);
  }

  /** The node that coordinates a group or a transactional id, as `asked` knows it, or any. */
  async coordinator(keyType: number, key: string, asked?: number): Promise<number> {
    const { coordinators } = await this.ask(
      () => asked === undefined ? this.anyNode() : this.node(asked),
      FindCoordinator,
      4,
      { keyType, coordinatorKeys: [key] },
      ({ coordinators: [{ errorCode }] }) => errorCode,
    );
    const [{ errorCode, nodeId, port }] = coordinators;
    if (errorCode !== ErrorCode.NONE) throw new Error(errorName(errorCode));
    if (port !== this.cluster.clientPort(nodeId)) {
      throw new Error(`node ${nodeId} is not at ${port}`);
    }
    return nodeId;
  }

  /** Asks whoever coordinates a group or a transactional id. */
  atCoordinator<Q extends Fields, S extends Fields>(
    [keyType, key]: readonly [number, string],
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (answer: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    const where = async () => this.node(await this.coordinator(keyType, key));
    return this.ask(where, api, version, body, codeOf);
  }
}
