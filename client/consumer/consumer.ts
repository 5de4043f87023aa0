/**
 * A group consumer. It reads the partitions that the coordinator or the caller assigns, and commits
 * offsets.
 */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import type { Record } from "../../protocol/records/read.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  commitOffsets,
  type CommittedOffset,
  committedOffsets,
  type OffsetAndMetadata,
  partitionName,
} from "../admin/group_offsets.ts";
import { ClassicSession } from "./classic_session.ts";
import type { FetchPosition, Isolation, TopicPartition } from "./fetch.ts";
import { type FetchedPartition, Fetcher, type FetcherOptions } from "./fetcher.ts";
import {
  type Assigned,
  ConsumerSession,
  type MemberIdentity,
  NO_PARTITIONS,
  type Session,
} from "./group_session.ts";
import { decodeRecords, resolvePosition, type StartPosition } from "./reader.ts";

export type { Assigned };

const PATTERN_REFRESH_MS = 60_000;

/** The backoff after a failed heartbeat. */
const RETRY_BACKOFF_MS = 1_000;

/** The size limit of a fetch response, unless its first batch is larger (`fetch.max.bytes`). */
const FETCH_BYTES_MAX = 1024 * 1024;

const FETCH_BACKOFF_MS = 100;

/** How often a waiting poll checks for a new assignment or a failed heartbeat, in milliseconds. */
const POLL_CHECK_MS = 100;

/** The attempt limit for a commit that fails with a stale member epoch. */
const COMMIT_ATTEMPTS_MAX = 5;

/**
 * These errors mean that the cluster or the group does not support the consumer protocol (KIP-848).
 */
const NEEDS_CLASSIC: readonly ErrorName[] = ["UNSUPPORTED_VERSION", "GROUP_ID_NOT_FOUND"];

/** A pattern that matches whole topic names. */
export interface Pattern {
  matches(topic: string): boolean;
}

export interface ConsumerOptions extends Pick<FetcherOptions, "shouldRetry"> {
  readonly cluster: ClusterClient;
  /**
   * A separate client for fetches (default: `cluster`). A broker handles a connection's requests in order, so
   * a commit or heartbeat would otherwise wait for a fetch that has no records yet.
   */
  readonly fetchCluster?: ClusterClient;
  readonly groupId: string;
  /**
   * `group.instance.id`, under the consumer protocol only. A new consumer evicts the member that has this ID, so it
   * does not wait for a crashed predecessor's session timeout. That member fails with UNRELEASED_INSTANCE_ID.
   */
  readonly instanceId?: string;
  /** Caps the coordinator's heartbeat interval, which speeds up rebalances. */
  readonly heartbeatMsMax?: number;
  readonly clock?: Clock;
  /** `isolation.level`: "committed" omits aborted transactions and stops at open ones (default: "uncommitted"). */
  readonly isolation?: Isolation;
  /** Lists aborted transactions under read_uncommitted too, for `pollBatches`. `poll` then omits them. */
  readonly includeAborted?: boolean;
  /** Called before a position that is not in the log is reset to `initial`. */
  readonly onOutOfRange?: (position: FetchPosition) => void;
  /**
   * Returns the start position for a partition without a committed offset, or null if that is an
   * error.
   */
  readonly initial: () => StartPosition | null;
  /**
   * Called with the retained partitions before the others are revoked, which is the last chance to
   * commit, unless `isLost`: the member was then fenced. If it fails, the next poll throws the error.
   */
  readonly onRevoked?: (retained: Assigned, isLost: boolean) => Promise<void>;
  /** Called with the group's newly assigned partitions before they are fetched. It fails like `onRevoked`. */
  readonly onAssigned?: (added: readonly TopicPartition[]) => Promise<void>;
  /** Whether to wait for offsets that an open transaction has committed (KIP-447; default: false). */
  readonly requireStable?: boolean;
  /** How often a pattern subscription is matched against the cluster's topics (default: 60,000). */
  readonly patternRefreshMs?: number;
}

export interface GroupMetadata {
  readonly groupId: string;
  /** Omitted if the partitions are assigned manually. */
  readonly member?: MemberIdentity;
}

/** A record with its topic and partition. */
export interface ConsumerRecord {
  readonly topic: string;
  readonly partition: number;
  readonly record: Record;
}

/** A topic subscription, a pattern subscription or a manual assignment. */
type Subscription =
  | { readonly kind: "none" }
  | { readonly kind: "topics"; readonly topics: readonly string[] }
  | { readonly kind: "pattern"; readonly pattern: Pattern }
  | { readonly kind: "partitions" };

/** The operation conflicts with the consumer's subscription or assignment. */
export class SubscriptionError extends Error {
  override name = "SubscriptionError";
}

function toTopicPartitions(assigned: Assigned): TopicPartition[] {
  return [...assigned].flatMap(([topic, partitions]) =>
    partitions.map((partition) => ({ topic, partition }))
  );
}

function includes(assigned: Assigned, { topic, partition }: TopicPartition): boolean {
  return assigned.get(topic)?.includes(partition) === true;
}

export class Consumer implements AsyncDisposable {
  private mode: Subscription = { kind: "none" };
  private topics: readonly string[] = [];
  private matchedMs = -Infinity;
  private session: Session | null = null;
  private heartbeatLoop: Promise<void> | null = null;
  private wake: (() => void) | null = null;
  private failure: Error | null = null;
  private assigned: Assigned = NO_PARTITIONS;
  /**
   * Partitions whose position was out of range. They are reset without consulting the committed
   * offset.
   */
  private readonly needsReset = new Set<string>();
  /** Tracks the assigned partitions whose position is known. */
  private readonly fetcher: Fetcher;
  private readonly clock: Clock;

  constructor(private readonly options: ConsumerOptions) {
    const { cluster, clock = cluster.clock, isolation, includeAborted, shouldRetry } = options;
    this.clock = clock;
    this.fetcher = new Fetcher({
      cluster: options.fetchCluster ?? cluster,
      clock,
      isolation,
      includeAborted,
      shouldRetry,
      bytesMax: FETCH_BYTES_MAX,
      retryBackoffMs: FETCH_BACKOFF_MS,
    });
  }

  /** The subscribed topics, sorted. */
  get subscription(): string[] {
    return [...this.topics].sort();
  }

  get assignment(): Assigned {
    return this.assigned;
  }

  /** Null unless the consumer has started to join its group. */
  get memberId(): string | null {
    return this.session?.identity.memberId ?? null;
  }

  /** Identifies this member in `TransactionalProducer.sendOffsets`. */
  get groupMetadata(): GroupMetadata {
    return { groupId: this.options.groupId, member: this.session?.identity };
  }

  /** The next offset to fetch in each partition whose position is known. */
  get positions(): readonly FetchPosition[] {
    return this.fetcher.positions;
  }

  private requireMode(kind: Subscription["kind"]): void {
    if (this.mode.kind === "none" || this.mode.kind === kind) return;
    throw new SubscriptionError(
      "Subscription to topics, partitions and pattern are mutually exclusive",
    );
  }

  /**
   * Subscribes to topics. The consumer joins the group on the next poll. Throws
   * `SubscriptionError`.
   */
  subscribe(topics: readonly string[]): void {
    this.requireMode("topics");
    this.mode = { kind: "topics", topics };
    this.setTopics([...new Set(topics)]);
  }

  /**
   * Subscribes to all current and future topics that match a pattern. Throws `SubscriptionError`.
   */
  subscribePattern(pattern: Pattern): void {
    this.requireMode("pattern");
    this.mode = { kind: "pattern", pattern };
    this.matchedMs = -Infinity;
  }

  private setTopics(topics: readonly string[]): void {
    this.topics = topics;
    this.session?.subscribe(topics);
    this.wake?.();
  }

  /** Assigns partitions manually, without group membership. Throws `SubscriptionError`. */
  assign(partitions: Assigned): void {
    this.requireMode("partitions");
    this.mode = { kind: "partitions" };
    this.setAssignment(partitions);
  }

  private setAssignment(assigned: Assigned): void {
    this.assigned = assigned;
    this.needsReset.clear();
    for (const position of this.fetcher.positions) {
      if (!includes(assigned, position)) this.fetcher.unassign(position);
    }
  }

  /** Leaves the group and clears the assignment. */
  async unsubscribe(): Promise<void> {
    const { session } = this;
    this.mode = { kind: "none" };
    this.topics = [];
    if (session !== null) {
      if (this.assigned.size > 0) await this.options.onRevoked?.(NO_PARTITIONS, false);
      this.session = null;
      this.wake?.();
      // Abandon a request that is still waiting for other members.
      await Promise.race([this.heartbeatLoop, sleep(this.clock, RETRY_BACKOFF_MS)]);
      await session.leave();
    }
    this.setAssignment(NO_PARTITIONS);
  }

  private async matchTopics(pattern: Pattern): Promise<void> {
    const { cluster, patternRefreshMs = PATTERN_REFRESH_MS } = this.options;
    if (this.clock.monotonic() < this.matchedMs + patternRefreshMs) return;
    this.matchedMs = this.clock.monotonic();
    const { topics } = await cluster.withRetries(() => cluster.metadata(null));
    const names = topics.filter(({ name, isInternal }) => !isInternal && pattern.matches(name!))
      .map(({ name }) => name!).sort();
    if (names.join() !== this.topics.join()) this.setTopics(names);
  }

  /**
   * Joins the group if necessary and starts sending heartbeats. `poll` also calls this, but then it
   * counts against the poll's timeout.
   */
  async join(): Promise<void> {
    if (this.mode.kind === "pattern") await this.matchTopics(this.mode.pattern);
    if (this.session !== null || this.topics.length === 0) return;
    const onAssignment = async (assigned: Assigned, isLost = false) => {
      const revoked = toTopicPartitions(this.assigned).filter((each) => !includes(assigned, each));
      if (revoked.length > 0) {
        // The positions must not move while the listener commits them.
        for (const partition of revoked) this.fetcher.pause(partition);
        await this.options.onRevoked?.(assigned, isLost).catch((error) => this.failure = error);
        for (const partition of revoked) this.fetcher.resume(partition);
      }
      const added = toTopicPartitions(assigned).filter((each) => !includes(this.assigned, each));
      this.setAssignment(assigned);
      const { onAssigned } = this.options;
      if (added.length === 0 || onAssigned === undefined) return;
      for (const partition of added) this.fetcher.pause(partition);
      await onAssigned(added).catch((error) => this.failure = error);
      for (const partition of added) this.fetcher.resume(partition);
    };
    const { cluster, groupId, instanceId } = this.options;
    let session: Session = new ConsumerSession({ cluster, groupId, instanceId, onAssignment });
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
    this.heartbeatLoop = this.sendHeartbeats(session);
  }

  /** Sends heartbeats until the session is replaced or closed. */
  private async sendHeartbeats(session: Session): Promise<void> {
    while (this.session === session && !this.options.cluster.isClosed) {
      let waitMs = RETRY_BACKOFF_MS;
      try {
        waitMs = Math.min(await session.exchange(), this.options.heartbeatMsMax ?? Infinity);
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
   * Returns records as soon as any are available, or an empty array after `waitMs`. This advances
   * the positions but does not commit them. Throws non-retriable errors, such as an authorization
   * failure.
   */
  async poll(waitMs: number): Promise<ConsumerRecord[]> {
    const deadlineMs = this.clock.monotonic() + waitMs;
    await this.startPoll();
    for (;;) {
      const { fetched, remainingMs } = await this.fetch(deadlineMs);
      const records = await this.consume(fetched);
      // After an empty response, polling again sends the next request, even if no time is left.
      if (records.length > 0 || (remainingMs === 0 && fetched.length === 0)) return records;
    }
  }

  /** Like `poll`, but returns undecoded responses, which may be empty. Call `advance` for each. */
  async pollBatches(waitMs: number): Promise<readonly FetchedPartition[]> {
    const deadlineMs = this.clock.monotonic() + waitMs;
    await this.startPoll();
    for (;;) {
      const { fetched, remainingMs } = await this.fetch(deadlineMs);
      if (fetched.length > 0 || remainingMs === 0) return fetched;
    }
  }

  /** Moves a position past processed records. Returns false if the partition was revoked, paused or repositioned. */
  advance(fetched: FetchedPartition, nextOffset: number): boolean {
    return this.fetcher.advance(fetched, nextOffset);
  }

  /** Stops fetching an assigned partition until it is resumed or revoked. */
  pause(partition: TopicPartition): void {
    if (includes(this.assigned, partition)) this.fetcher.pause(partition);
  }

  resume(partition: TopicPartition): void {
    this.fetcher.resume(partition);
  }

  private async startPoll(): Promise<void> {
    this.throwFailure();
    if (this.mode.kind === "none") {
      throw new SubscriptionError(
        "Consumer is not subscribed to any topics or assigned any partitions",
      );
    }
    await this.join();
  }

  private async fetch(deadlineMs: number) {
    await this.findPositions();
    const remainingMs = Math.max(0, deadlineMs - this.clock.monotonic());
    const { fetched, outOfRange } = await this.fetcher.poll(Math.min(remainingMs, POLL_CHECK_MS));
    for (const position of outOfRange) {
      // A seek may have replaced the position meanwhile.
      if (this.fetcher.position(position) !== position.offset) continue;
      this.fetcher.unassign(position);
      this.needsReset.add(partitionName(position.topic, position.partition));
      this.options.onOutOfRange?.(position);
    }
    return { fetched, remainingMs };
  }

  /** Decodes fetched batches, and advances the positions of the partitions that are still assigned afterward. */
  private async consume(fetched: readonly FetchedPartition[]): Promise<ConsumerRecord[]> {
    const decoded = [];
    for (const { batches, offset } of fetched) decoded.push(await decodeRecords(batches, offset));
    this.throwFailure();
    return decoded.flatMap(({ records, nextOffset }, i) => {
      if (!this.fetcher.advance(fetched[i], nextOffset)) return [];
      const { topic, partition } = fetched[i];
      return records.map((record) => ({ topic, partition, record }));
    });
  }

  /** Initializes the positions of newly assigned partitions. */
  private async findPositions(): Promise<void> {
    const isMissing = (each: TopicPartition) => this.fetcher.position(each) === undefined;
    const missing = toTopicPartitions(this.assigned).filter(isMissing);
    if (missing.length === 0) return;
    const committed = await this.committed();
    const found = await Promise.all(missing.map(async ({ topic, partition }) => {
      const name = partitionName(topic, partition);
      const committedOffset = this.needsReset.has(name) ? undefined : committed.get(name)?.offset;
      return {
        topic,
        partition,
        offset: committedOffset ?? await this.initialOffset(topic, partition),
      };
    }));
    for (const position of found) {
      // The partition may have been revoked or repositioned in the meantime.
      const isStillNeeded = includes(this.assigned, position) && isMissing(position);
      if (isStillNeeded) this.fetcher.seek(position, position.offset);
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

  /** Sets the position of an assigned partition. Throws `SubscriptionError`. */
  async seek(topic: string, partition: number, to: StartPosition): Promise<void> {
    const name = partitionName(topic, partition);
    if (!this.assigned.get(topic)?.includes(partition)) {
      throw new SubscriptionError(`No current assignment for partition ${name}`);
    }
    // An absolute offset needs no request, so the seek is synchronous and cannot fail.
    const isAbsolute = typeof to === "object" && "offset" in to && to.offset >= 0;
    const offset = isAbsolute
      ? to.offset
      : await resolvePosition(this.options.cluster, topic, partition, to, this.options.isolation);
    this.fetcher.seek({ topic, partition }, offset);
  }

  /** Returns the group's committed offsets, keyed by `partitionName`. */
  committed(): Promise<Map<string, CommittedOffset>> {
    const { cluster, groupId, requireStable } = this.options;
    return committedOffsets(cluster, groupId, { requireStable });
  }

  /** Commits the next offsets to consume. Throws `KafkaError`. */
  async commit(offsets: readonly OffsetAndMetadata[]): Promise<void> {
    if (offsets.length === 0) return;
    const { cluster, groupId } = this.options;
    for (let attempt = 1;; attempt++) {
      const failed = await commitOffsets(cluster, groupId, offsets, this.session?.identity);
      if (failed.length === 0) return;
      const [{ topic, partition, errorCode }] = failed;
      const isStale = errorCode === ErrorCode.STALE_MEMBER_EPOCH;
      if (isStale && attempt < COMMIT_ATTEMPTS_MAX) {
        // The new epoch has already arrived, or will with the next heartbeat.
        this.wake?.();
        await sleep(this.clock, RETRY_BACKOFF_MS / 10);
        continue;
      }
      const name = errorName(errorCode);
      const reason = new KafkaError(name).message;
      throw new KafkaError(
        name,
        `Offset commit failed on partition ${partitionName(topic, partition)}: ${reason}`,
      );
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
