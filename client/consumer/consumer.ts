/**
 * A consumer that belongs to a group: it reads the partitions that the group's coordinator gives it, or those
 * that it is told to, and commits how far it is.
 */
import { type Clock, pause, systemClock } from "../../lib/async/clock.ts";
import type { Pattern } from "../../lib/text/re2.ts";
import { ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import type { Record } from "../../protocol/records/read.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  commitOffsets,
  type CommittedOffset,
  committedOffsets,
  type NotedOffset,
  partitionName,
} from "../admin/group_offsets.ts";
import { ClassicSession } from "./classic_session.ts";
import type { FetchPosition, Isolation, TopicPartition } from "./fetch.ts";
import { type FetchedPartition, Fetcher } from "./fetcher.ts";
import { type Assigned, ConsumerSession, NOTHING, type Session } from "./group_session.ts";
import { decodeRecords, resolvePosition, type StartPosition } from "./reader.ts";

export type { Assigned };

/** How often topics are looked for that a pattern fits, in milliseconds. */
const PATTERN_MS = 60_000;

/** How long to wait after the coordinator could not be asked, in milliseconds. */
const RETRY_MS = 1_000;

/** The size limit of a fetch response, unless its first batch is larger (`fetch.max.bytes`). */
const FETCH_BYTES_MAX = 1024 * 1024;

const FETCH_BACKOFF_MS = 100;

/** How often a waiting poll checks for a new assignment or a failed heartbeat, in milliseconds. */
const POLL_CHECK_MS = 100;

/** How often a commit is tried again that came while the group changed. */
const COMMIT_ATTEMPTS_MAX = 5;

/** The cluster or the group does not speak the new protocol. */
const NEEDS_CLASSIC: readonly ErrorName[] = ["UNSUPPORTED_VERSION", "GROUP_ID_NOT_FOUND"];

export interface ConsumerOptions {
  readonly cluster: ClusterClient;
  readonly groupId: string;
  readonly clock?: Clock;
  /** `isolation.level`: "committed" omits aborted transactions and stops at open ones (default: "uncommitted"). */
  readonly isolation?: Isolation;
  /** Where to begin in partitions that the group has committed nothing for; null where that is an error. */
  readonly initial: () => StartPosition | null;
  /**
   * Called before partitions go to others, with those that the member keeps: the last chance to commit. What
   * it throws is the next poll's.
   */
  readonly onRevoked?: (kept: Assigned) => Promise<void>;
}

/** A record, and where it was read. */
export interface Polled {
  readonly topic: string;
  readonly partition: number;
  readonly record: Record;
}

/** What the member reads: topics that it shares with the group, or partitions of its own choice. */
type Subscription =
  | { readonly kind: "none" }
  | { readonly kind: "topics"; readonly topics: readonly string[] }
  | { readonly kind: "pattern"; readonly pattern: Pattern }
  | { readonly kind: "partitions" };

/** The member was told to do what does not fit its subscription. */
export class SubscriptionError extends Error {
  override name = "SubscriptionError";
}

function partitionsIn(assigned: Assigned): TopicPartition[] {
  return [...assigned].flatMap(([topic, partitions]) =>
    partitions.map((partition) => ({ topic, partition }))
  );
}

function includes(assigned: Assigned, { topic, partition }: TopicPartition): boolean {
  return assigned.get(topic)?.includes(partition) === true;
}

export class Consumer implements AsyncDisposable {
  private wanted: Subscription = { kind: "none" };
  private topics: readonly string[] = [];
  private matchedMs = -Infinity;
  private session: Session | null = null;
  private exchanging: Promise<void> | null = null;
  private wake: (() => void) | null = null;
  private failure: Error | null = null;
  private assigned: Assigned = NOTHING;
  /** Partitions whose last position is not in the log: what is committed leads nowhere, either. */
  private readonly lost = new Set<string>();
  /** Has the assigned partitions whose position is known. */
  private readonly fetcher: Fetcher;
  private readonly clock: Clock;

  constructor(private readonly options: ConsumerOptions) {
    const { cluster, clock = systemClock, isolation } = options;
    this.clock = clock;
    this.fetcher = new Fetcher({
      cluster,
      clock,
      isolation,
      bytesMax: FETCH_BYTES_MAX,
      retryBackoffMs: FETCH_BACKOFF_MS,
    });
  }

  /** The topics that are subscribed to, in order. */
  get subscription(): string[] {
    return [...this.topics].sort();
  }

  /** What the member has at present. */
  get assignment(): Assigned {
    return this.assigned;
  }

  /** Where it goes on in each partition that it has begun to read. */
  get fetchedTo(): readonly FetchPosition[] {
    return this.fetcher.positions;
  }

  private choose(kind: Subscription["kind"]): void {
    if (this.wanted.kind === "none" || this.wanted.kind === kind) return;
    throw new SubscriptionError(
      "Subscription to topics, partitions and pattern are mutually exclusive",
    );
  }

  /** Shares topics with the group, from the next poll on. Throws `SubscriptionError`. */
  subscribe(topics: readonly string[]): void {
    this.choose("topics");
    this.wanted = { kind: "topics", topics };
    this.setTopics([...new Set(topics)]);
  }

  /** The same with all topics that a pattern fits, also those to come. Throws `SubscriptionError`. */
  subscribePattern(pattern: Pattern): void {
    this.choose("pattern");
    this.wanted = { kind: "pattern", pattern };
    this.matchedMs = -Infinity;
  }

  private setTopics(topics: readonly string[]): void {
    this.topics = topics;
    this.session?.subscribe(topics);
    this.wake?.();
  }

  /** Reads these partitions and no others, whatever the group does. Throws `SubscriptionError`. */
  assign(partitions: Assigned): void {
    this.choose("partitions");
    this.wanted = { kind: "partitions" };
    this.take(partitions);
  }

  private take(assigned: Assigned): void {
    this.assigned = assigned;
    this.lost.clear();
    for (const position of this.fetcher.positions) {
      if (!includes(assigned, position)) this.fetcher.unassign(position);
    }
  }

  /** Leaves the group, and reads nothing. */
  async unsubscribe(): Promise<void> {
    const { session } = this;
    this.wanted = { kind: "none" };
    this.topics = [];
    if (session !== null) {
      if (this.assigned.size > 0) await this.options.onRevoked?.(NOTHING);
      this.session = null;
      this.wake?.();
      // A request that waits for other members is given up.
      await Promise.race([this.exchanging, pause(this.clock, RETRY_MS)]);
      await session.leave();
    }
    this.take(NOTHING);
  }

  private async matchTopics(pattern: Pattern): Promise<void> {
    if (this.clock.monotonic() < this.matchedMs + PATTERN_MS) return;
    this.matchedMs = this.clock.monotonic();
    const { topics } = await this.options.cluster.metadata(null);
    const names = topics.filter(({ name, isInternal }) => !isInternal && pattern.matches(name!))
      .map(({ name }) => name!).sort();
    if (names.join() !== this.topics.join()) this.setTopics(names);
  }

  /**
   * Joins the group, if that has not happened, and goes on to talk to its coordinator. Otherwise a poll does that,
   * within its time.
   */
  async join(): Promise<void> {
    if (this.wanted.kind === "pattern") await this.matchTopics(this.wanted.pattern);
    if (this.session !== null || this.topics.length === 0) return;
    const onAssignment = async (assigned: Assigned) => {
      const revoked = partitionsIn(this.assigned).filter((each) => !includes(assigned, each));
      if (revoked.length > 0) {
        // The positions must not move while the listener commits them.
        for (const partition of revoked) this.fetcher.pause(partition);
        await this.options.onRevoked?.(assigned).catch((error) => this.failure = error);
        for (const partition of revoked) this.fetcher.resume(partition);
      }
      this.take(assigned);
    };
    const { cluster, groupId } = this.options;
    let session: Session = new ConsumerSession({ cluster, groupId, onAssignment });
    session.subscribe(this.topics);
    this.session = session;
    try {
      while (await session.exchange() === 0);
    } catch (error) {
      this.session = null;
      if (!(error instanceof KafkaError) || !NEEDS_CLASSIC.includes(error.errorName)) throw error;
      session = new ClassicSession({ cluster, groupId, onAssignment });
      session.subscribe(this.topics);
      this.session = session;
    }
    this.exchanging = this.talk(session);
  }

  /** Tells the coordinator from time to time that the member lives, until it has another session or none. */
  private async talk(session: Session): Promise<void> {
    while (this.session === session) {
      let waitMs = RETRY_MS;
      try {
        waitMs = await session.exchange();
      } catch (error) {
        this.failure = error as Error;
      }
      if (waitMs === 0 || this.session !== session) continue;
      await new Promise<void>((resolve) => {
        const timer = this.clock.schedule(waitMs, resolve);
        this.wake = () => {
          timer.cancel();
          resolve();
        };
      });
      this.wake = null;
    }
  }

  private throwFailure(): void {
    const { failure } = this;
    this.failure = null;
    if (failure !== null) throw failure;
  }

  /**
   * Returns records as soon as there are some, none after `waitMs`. Those that are returned count as read, but
   * not as committed. Throws what will not pass, such as a missing right.
   */
  async poll(waitMs: number): Promise<Polled[]> {
    this.throwFailure();
    if (this.wanted.kind === "none") {
      throw new SubscriptionError(
        "Consumer is not subscribed to any topics or assigned any partitions",
      );
    }
    const endMs = this.clock.monotonic() + waitMs;
    await this.join();
    for (;;) {
      await this.findPositions();
      const leftMs = Math.max(0, endMs - this.clock.monotonic());
      const { fetched, outOfRange } = await this.fetcher.poll(Math.min(leftMs, POLL_CHECK_MS));
      for (const position of outOfRange) {
        // A seek may have replaced the position meanwhile.
        if (this.fetcher.position(position) !== position.offset) continue;
        this.fetcher.unassign(position);
        this.lost.add(partitionName(position.topic, position.partition));
      }
      const records = await this.consume(fetched);
      // After an empty response, polling again sends the next request, even if no time is left.
      if (records.length > 0 || (leftMs === 0 && fetched.length === 0)) return records;
    }
  }

  /** Decodes fetched batches, and advances the positions of the partitions that are still assigned afterward. */
  private async consume(fetched: readonly FetchedPartition[]): Promise<Polled[]> {
    const decoded = [];
    for (const { batches, offset } of fetched) decoded.push(await decodeRecords(batches, offset));
    this.throwFailure();
    return decoded.flatMap(({ records, nextOffset }, i) => {
      if (!this.fetcher.advance(fetched[i], nextOffset)) return [];
      const { topic, partition } = fetched[i];
      return records.map((record) => ({ topic, partition, record }));
    });
  }

  /** Finds out where to read what was assigned since. */
  private async findPositions(): Promise<void> {
    const isMissing = (each: TopicPartition) => this.fetcher.position(each) === undefined;
    const missing = partitionsIn(this.assigned).filter(isMissing);
    if (missing.length === 0) return;
    const committed = await this.committed();
    const found = await Promise.all(missing.map(async ({ topic, partition }) => {
      const name = partitionName(topic, partition);
      const known = this.lost.has(name) ? undefined : committed.get(name)?.offset;
      return { topic, partition, offset: known ?? await this.initialOffset(topic, partition) };
    }));
    for (const position of found) {
      // It may be gone, or have been set meanwhile.
      const isWanted = includes(this.assigned, position) && isMissing(position);
      if (isWanted) this.fetcher.seek(position, position.offset);
    }
  }

  private async initialOffset(topic: string, partition: number): Promise<number> {
    const { cluster, isolation } = this.options;
    const position = this.options.initial();
    if (position !== null) {
      return await resolvePosition(cluster, topic, partition, position, isolation);
    }
    const name = partitionName(topic, partition);
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Undefined offset with no reset policy for partitions: [${name}]`,
    );
  }

  /** Goes on elsewhere in a partition that the member has. Throws `SubscriptionError`. */
  async seek(topic: string, partition: number, to: StartPosition): Promise<void> {
    const name = partitionName(topic, partition);
    if (!this.assigned.get(topic)?.includes(partition)) {
      throw new SubscriptionError(`No current assignment for partition ${name}`);
    }
    // Where an offset is told, nobody is asked: that cannot fail, and happens at once.
    const isTold = typeof to === "object" && "offset" in to && to.offset >= 0;
    const offset = isTold
      ? to.offset
      : await resolvePosition(this.options.cluster, topic, partition, to, this.options.isolation);
    this.fetcher.seek({ topic, partition }, offset);
  }

  /** All that the group has committed, by `partitionName`. */
  committed(): Promise<Map<string, CommittedOffset>> {
    return committedOffsets(this.options.cluster, this.options.groupId);
  }

  /** Commits where to go on. Throws `KafkaError`. */
  async commit(offsets: readonly NotedOffset[]): Promise<void> {
    if (offsets.length === 0) return;
    const { cluster, groupId } = this.options;
    for (let attempt = 1;; attempt++) {
      const failed = await commitOffsets(cluster, groupId, offsets, this.session?.identity);
      if (failed.length === 0) return;
      const [{ topic, partition, errorCode }] = failed;
      const isStale = errorCode === ErrorCode.STALE_MEMBER_EPOCH;
      if (isStale && attempt < COMMIT_ATTEMPTS_MAX) {
        // The coordinator has told a newer epoch, or will with the next heartbeat.
        this.wake?.();
        await pause(this.clock, RETRY_MS / 10);
        continue;
      }
      const name = errorName(errorCode);
      const why = new KafkaError(name).message;
      throw new KafkaError(name, `${partitionName(topic, partition)} is not committed: ${why}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.unsubscribe();
    } finally {
      this.fetcher.close();
    }
  }
}
