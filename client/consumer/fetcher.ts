/** Fetches what comes next in partitions of any topics: one request to each of their leaders at a time. */
import { type Clock, pause } from "../../lib/async/clock.ts";
import { type ErrorName, errorName, isRetriable, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { Record } from "../../protocol/records/read.ts";
import { type ClusterClient, mayPass } from "../cluster.ts";
import { decodeRecords } from "./reader.ts";

/** One answer brings so many bytes, unless a single batch is larger. */
const FETCH_BYTES_MAX = 1024 * 1024;

/** How long a leader waits for something to come, in milliseconds. */
const FETCH_WAIT_MS = 500;

/** How long to wait after a failure that may pass, in milliseconds. */
const RETRY_MS = 100;

/** Where a partition is read. */
export interface Position {
  readonly topic: string;
  readonly partition: number;
  offset: number;
}

/** What came of a partition, from its position on. */
export interface Fetched {
  readonly position: Position;
  readonly offset: number;
  readonly records: readonly Record[];
  readonly nextOffset: number;
}

export interface FetcherOptions {
  readonly cluster: ClusterClient;
  readonly clock: Clock;
  /** The log begins after the position, or ends before it. */
  readonly onOutOfRange: (position: Position) => void;
}

const OUT_OF_RANGE: ErrorName = "OFFSET_OUT_OF_RANGE";

export class Fetcher {
  /** Partitions that are asked for at present, each by its position. */
  private readonly asked = new Set<Position>();
  /** Positions that are not in the log: they are not asked for again. */
  private readonly gone = new WeakSet<Position>();
  private readonly arrived: Fetched[] = [];
  private failure: Error | null = null;
  private onArrival: (() => void) | null = null;

  constructor(private readonly options: FetcherOptions) {}

  /**
   * Returns what has come for the positions, which must be the same objects each time, as soon as there is
   * something; nothing where nothing comes within `waitMs`. Throws what will not pass.
   */
  async next(positions: readonly Position[], waitMs: number): Promise<Fetched[]> {
    const { clock } = this.options;
    const endMs = clock.monotonic() + waitMs;
    for (;;) {
      if (this.failure !== null) {
        const { failure } = this;
        this.failure = null;
        throw failure;
      }
      const wanted = new Set(positions);
      const fetched = this.arrived.splice(0)
        // Whoever has set another position since has no use for it.
        .filter(({ position, offset, nextOffset }) =>
          wanted.has(position) && offset === position.offset && nextOffset > offset
        );
      if (fetched.length > 0) return fetched;
      await this.ask(positions.filter((each) => !this.asked.has(each) && !this.gone.has(each)));
      const leftMs = endMs - clock.monotonic();
      if (leftMs <= 0) return [];
      await this.arrival(Math.min(leftMs, FETCH_WAIT_MS));
    }
  }

  private async arrival(waitMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.options.clock.schedule(waitMs, resolve);
      this.onArrival = () => {
        timer.cancel();
        resolve();
      };
    });
    this.onArrival = null;
  }

  /** Sends a request to each leader that has partitions nobody asks for yet. */
  private async ask(positions: readonly Position[]): Promise<void> {
    const byLeader = new Map<number, Position[]>();
    for (const position of positions) {
      const { topic, partition } = position;
      try {
        const [leader] = (await this.options.cluster.leaders(topic, [partition])).keys();
        byLeader.set(leader, [...byLeader.get(leader) ?? [], position]);
      } catch (error) {
        // Without a leader, or gone: it is looked for again with the next call.
        if (!mayPass(error)) throw error;
        this.options.cluster.forget(topic);
      }
    }
    for (const own of byLeader.values()) {
      for (const position of own) this.asked.add(position);
      void this.fetch(own).catch((error) => this.failure = error).finally(() => {
        for (const position of own) this.asked.delete(position);
        this.onArrival?.();
      });
    }
  }

  private async fetch(positions: readonly Position[]): Promise<void> {
    const { cluster, clock } = this.options;
    const offsets = new Map(positions.map((position) => [position, position.offset]));
    try {
      const answer = await this.request(positions);
      for (const { topic, topicId, partitions } of answer.responses) {
        for (const { partitionIndex, errorCode, records } of partitions) {
          const position = await this.find(positions, topic, topicId, partitionIndex);
          if (position === undefined || this.isFailed(position, errorCode)) continue;
          const offset = offsets.get(position)!;
          const decoded = await decodeRecords(records ?? new Uint8Array(0), offset);
          this.arrived.push({ position, offset, ...decoded });
        }
      }
    } catch (error) {
      if (!mayPass(error)) throw error;
      for (const { topic } of positions) cluster.forget(topic);
      await pause(clock, RETRY_MS);
    }
  }

  private async request(positions: readonly Position[]) {
    const { cluster } = this.options;
    const byTopic = Map.groupBy(positions, ({ topic }) => topic);
    const topics = await Promise.all([...byTopic].map(async ([topic, own]) => ({
      topic,
      topicId: (await cluster.topic(topic)).topicId,
      partitions: own.map(({ partition, offset }) => ({
        partition,
        fetchOffset: offset,
        partitionMaxBytes: FETCH_BYTES_MAX,
      })),
    })));
    const [{ topic, partition }] = positions;
    return await cluster.askLeader(topic, partition, Fetch, {
      maxWaitMs: FETCH_WAIT_MS,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      topics,
    });
  }

  /** Answers name topics by id, older ones by name. */
  private async find(
    positions: readonly Position[],
    topic: string,
    topicId: string,
    partition: number,
  ): Promise<Position | undefined> {
    for (const position of positions) {
      if (position.partition !== partition) continue;
      if (position.topic === topic) return position;
      if (topic === "" && (await this.options.cluster.topic(position.topic)).topicId === topicId) {
        return position;
      }
    }
  }

  /** Whether the answer for a partition is an error. Throws one that will not pass. */
  private isFailed(position: Position, errorCode: number): boolean {
    if (errorCode === 0) return false;
    const name = errorName(errorCode);
    if (name === OUT_OF_RANGE) {
      this.gone.add(position);
      this.options.onOutOfRange(position);
    } else if (isRetriable(errorCode)) throw new KafkaError(name);
    else throw new KafkaError(name, `topic ${position.topic}: ${new KafkaError(name).message}`);
    return true;
  }
}
