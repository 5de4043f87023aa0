/** A client of the whole cluster: it finds who leads what, and asks again where that changes. */
import { atMost } from "../../../lib/async/clock.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import type { World } from "../core/simulation.ts";
import { WireClient } from "../../support/wire_client.ts";
import { Life } from "../core/simulated_process.ts";
import { CLIENT_PORT } from "../core/machine.ts";
import type { Host, Network } from "../core/network.ts";

/** How long an answer is waited for, in milliseconds. */
const PATIENCE_MS = 700;

/** Between two attempts, in milliseconds. */
const RETRY_MS = 20;

/** Clients double their backoff up to one of these limits, in milliseconds. */
const BACKOFFS_MS_MAX = [RETRY_MS, 80, 160];

/** The backoff is reset after this long without a retry, in milliseconds. */
const BACKOFF_RESET_MS = 300;

/** How long clients rest at most between two pieces of work, in milliseconds: some are busy, others are not. */
const RESTS_MS_MAX = [50, 100, 300];

/** A partition. */
export interface Place {
  readonly topic: string;
  readonly partition: number;
}

interface Leader {
  readonly node: number;
  readonly epoch: number;
}

export class RoamingClient {
  private readonly host: Host;
  private readonly connections = new Map<number, WireClient>();
  private readonly leaders = new Map<string, Leader>();
  /** The newest leader epoch that was told of each partition: what is older is not believed. */
  private readonly epochs = new Map<string, number>();
  private readonly coordinators = new Map<string, number>();
  private readonly restMsMax: number;
  private readonly backoffMsMax: number;
  private backoffMs = RETRY_MS;
  private lastRetryMs = -Infinity;

  constructor(
    readonly world: World,
    private readonly network: Network,
    machine: number,
    private readonly nodes: readonly number[],
    private readonly timeoutMs: number = PATIENCE_MS,
  ) {
    this.host = { machine, life: new Life(world.clock) };
    this.restMsMax = world.pick(RESTS_MS_MAX);
    this.backoffMsMax = world.pick(BACKOFFS_MS_MAX);
  }

  /** What `work` comes to, or null where it fails or takes too long. */
  private inTime<T>(work: Promise<T>): Promise<T | null> {
    return atMost(this.world.clock, this.timeoutMs, work.catch(() => null));
  }

  private async connectionTo(node: number): Promise<WireClient | null> {
    const known = this.connections.get(node);
    if (known !== undefined) return known;
    const given = new AbortController();
    const socket = await this.inTime(
      this.network.connect(this.host)({
        hostname: `10.0.0.${node}`,
        port: CLIENT_PORT,
        signal: given.signal,
      }),
    );
    if (socket === null) {
      given.abort();
      return null;
    }
    const connection = WireClient.over(socket);
    this.connections.set(node, connection);
    return connection;
  }

  /** Forgets a connection: what was asked there may still be done. */
  leave(node: number): void {
    this.connections.get(node)?.close();
    this.connections.delete(node);
  }

  /**
   * Sends requests to a node, one after the other before the first is answered. Returns the answers, and
   * null for all from the first on that is missing.
   */
  async ask<Q extends Fields, S extends Fields>(
    node: number,
    api: Api<Q, S>,
    version: number,
    bodies: readonly Draft<Message<Q>>[],
  ): Promise<(Decoded<Message<S>> | null)[]> {
    const answers = bodies.map((): Decoded<Message<S>> | null => null);
    const connection = await this.connectionTo(node);
    if (connection === null) return answers;
    const work = async () => {
      for (const body of bodies) await connection.send(api, version, body);
      for (const i of bodies.keys()) answers[i] = (await connection.receive(api, version)).body;
      return true;
    };
    if (await this.inTime(work()) === null) this.leave(node);
    // What comes later is of no interest.
    return [...answers];
  }

  pause(): Promise<void> {
    const { world } = this;
    const isRepeated = world.nowMs - this.lastRetryMs < BACKOFF_RESET_MS;
    this.backoffMs = isRepeated ? Math.min(2 * this.backoffMs, this.backoffMsMax) : RETRY_MS;
    this.lastRetryMs = world.nowMs;
    return world.pause(world.between(this.backoffMs / 2, this.backoffMs));
  }

  /** What is done is done, and there is time until the next thing. */
  rest(): Promise<void> {
    return this.world.pause(this.world.between(1, this.restMsMax));
  }

  /** The leader of a partition, as far as somebody says. */
  async leaderOf(place: Place): Promise<Leader> {
    for (;;) {
      const leader = await this.findLeader(place);
      if (leader !== null) return leader;
      await this.pause();
    }
  }

  /** Returns the cached leader or queries one node. Returns null if that node knows no current leader. */
  async findLeader({ topic, partition }: Place): Promise<Leader | null> {
    const key = `${topic}-${partition}`;
    const known = this.leaders.get(key);
    if (known !== undefined) return known;
    const body = { topics: [{ name: topic }], allowAutoTopicCreation: false };
    const [response] = await this.ask(this.world.pick(this.nodes), Metadata, 9, [body]);
    const found = response?.topics[0].partitions.find((each) => each.partitionIndex === partition);
    const { leaderId: node = -1, leaderEpoch: epoch = -1 } = found ?? {};
    if (node < 0 || epoch < (this.epochs.get(key) ?? 0)) return null;
    this.epochs.set(key, epoch);
    this.leaders.set(key, { node, epoch });
    return { node, epoch };
  }

  /** Somebody was asked who does not lead it, or does not answer. */
  forgetLeader({ topic, partition }: Place): void {
    this.leaders.delete(`${topic}-${partition}`);
  }

  /** The coordinator of a group (0) or a transactional id (1). */
  async coordinatorOf(keyType: number, key: string): Promise<number> {
    const known = this.coordinators.get(`${keyType} ${key}`);
    if (known !== undefined) return known;
    for (;;) {
      const body = { keyType, coordinatorKeys: [key] };
      const [answer] = await this.ask(this.world.pick(this.nodes), FindCoordinator, 4, [body]);
      const found = answer?.coordinators[0];
      if (found?.errorCode === ErrorCode.NONE) {
        this.coordinators.set(`${keyType} ${key}`, found.nodeId);
        return found.nodeId;
      }
      await this.pause();
    }
  }

  /** One of them refused something, or does not answer. */
  forgetCoordinators(): void {
    this.coordinators.clear();
  }
}
