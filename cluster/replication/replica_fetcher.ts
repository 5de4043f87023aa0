/**
 * Fetches from one leader all partitions that this node follows it in: one session, one request after the other
 * (`AbstractFetcherThread` in Kafka).
 *
 * The next request tells the leader what this node has on file by then, so that it counts for the high watermark.
 * Partitions that come in while the leader holds a request are told at once, by another one, for which the
 * leader lets go of the first.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { OneAtATime } from "../../lib/async/serial_queue.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import { RareWarning } from "../../lib/logging/rate_limited_warning.ts";
import { ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { Partition, PartitionWatcher } from "../replicas/partition.ts";
import { Backoff } from "./backoff.ts";
import { FollowedPartition } from "./followed_partition.ts";
import { earlierStart, truncationOffset } from "./follower_log.ts";
import { FollowerSession } from "./follower_session.ts";
import type { ReplicationThrottle } from "./replication_throttle.ts";
import { findRanges, type LeaderRange } from "./leader_range.ts";

/** How many requests may be on their way: the one that the leader holds, and one with what is new. */
const REQUESTS_MAX = 2;

/** What a leader says that does not know yet that it leads, or not any more. */
const PASSING_ERRORS: ReadonlySet<string> = new Set<ErrorName>([
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "NOT_LEADER_OR_FOLLOWER",
  "UNKNOWN_LEADER_EPOCH",
  "FENCED_LEADER_EPOCH",
]);

/** Asks the leader in the newest version of an API; rejects where there is no answer. */
export type AskLeader = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: Draft<Message<Q>>,
) => Promise<Decoded<Message<S>>>;

export interface ReplicaFetcherOptions {
  readonly leaderId: number;
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly pacer: Pacer;
  readonly logs: LogManager;
  /** What this node fetches. */
  readonly throttle: ReplicationThrottle;
  readonly ask: AskLeader;
}

type Response = Decoded<typeof Fetch.response>;
type PartitionData = Response["responses"][number]["partitions"][number];

export class ReplicaFetcher implements PartitionWatcher {
  private readonly followed = new Map<Partition, FollowedPartition>();
  private readonly session = new FollowerSession();
  private readonly answers = new OneAtATime();
  private underWay = 0;
  private isScheduled = false;
  private isStopped = false;
  /** Appended to, and perhaps not yet as safe as they have to be. */
  private readonly unsafe = new Set<Partition>();
  /** Requests rest after the leader could not be asked. */
  private readonly leaderRests: Backoff;
  /** Partitions that the leader could not send, or this node not take in, or that come too fast. */
  private readonly resting = new Set<FollowedPartition>();
  private readonly rests: Backoff;
  private readonly warning: RareWarning;

  constructor(private readonly options: ReplicaFetcherOptions) {
    const { clock, logger, config } = options;
    const msMax = () => config.number("replica.fetch.backoff.ms");
    this.leaderRests = new Backoff(clock, msMax, () => this.schedule());
    this.rests = new Backoff(clock, msMax, () => this.retryResting());
    this.warning = new RareWarning("partitions cannot be fetched from their leader", logger, clock);
  }

  /** Fetches a partition in its present epoch, once its log is not being cut any more. */
  follow(partition: Partition): void {
    const { leaderEpoch } = partition;
    if (this.followed.get(partition)?.leaderEpoch === leaderEpoch) return;
    this.forget(partition);
    const followed = new FollowedPartition(partition, leaderEpoch);
    this.followed.set(partition, followed);
    if (partition.cut === null) this.fetch(followed);
    else partition.cut.then(() => this.fetch(followed));
  }

  forget(partition: Partition): void {
    const followed = this.followed.get(partition);
    if (followed === undefined) return;
    this.followed.delete(partition);
    this.resting.delete(followed);
    this.session.remove(followed);
  }

  /** Nothing is fetched any more. */
  stop(): void {
    this.isStopped = true;
    this.leaderRests.stop();
    this.rests.stop();
  }

  private isWanted(followed: FollowedPartition): boolean {
    return this.followed.get(followed.partition) === followed && !followed.partition.log.isOffline;
  }

  /** Asks for what follows the partition's log as it is now. */
  private fetch(followed: FollowedPartition): void {
    if (!this.isWanted(followed)) return;
    this.session.put(followed);
    this.schedule();
  }

  /** Sends the next request once all that was appended in this turn is on file. */
  private schedule(): void {
    if (this.isScheduled || this.isStopped) return;
    this.isScheduled = true;
    this.options.logs.whenFlushed(() => {
      this.isScheduled = false;
      if (!this.waitsForDevice() && this.mayAsk()) this.ask();
    });
  }

  /** What the leader is told counts for the high watermark: it has to be as safe as the topics ask for. */
  private waitsForDevice(): boolean {
    for (const partition of this.unsafe) {
      if (partition.isFlushed || partition.log.isOffline) this.unsafe.delete(partition);
      else partition.watch(this);
    }
    return this.unsafe.size > 0;
  }

  partitionChanged(partition: Partition): void {
    partition.unwatch(this);
    this.schedule();
  }

  /** Whether consumers may be sent to read here (KIP-392). */
  private get hasReaders(): boolean {
    return this.options.config.text("replica.selector.class") !== null;
  }

  private mayAsk(): boolean {
    const { session, underWay } = this;
    if (this.isStopped || this.leaderRests.isResting) return false;
    if (underWay === 0) return !session.isEmpty;
    return underWay < REQUESTS_MAX && session.isKept && session.hasNews;
  }

  private async ask(): Promise<void> {
    const { config, nodeId, brokerEpoch, ask } = this.options;
    const { session } = this;
    // The answer to the first request says whether there is a session. Nothing is to wait for that.
    const isFirst = !session.isKept && !session.isDenied;
    const bytesMax = config.number("replica.fetch.max.bytes");
    const { number, request } = session.next(bytesMax, this.hasReaders);
    this.underWay++;
    try {
      const response = await ask(Fetch, {
        replicaState: { replicaId: nodeId, replicaEpoch: brokerEpoch() },
        maxWaitMs: isFirst ? 0 : config.number("replica.fetch.wait.max.ms"),
        minBytes: config.number("replica.fetch.min.bytes"),
        maxBytes: config.number("replica.fetch.response.max.bytes"),
        ...request,
      });
      await this.answers.run(() => this.take(response, number));
    } catch (error) {
      this.leaderFailed(error, number);
    }
    this.underWay--;
    this.schedule();
  }

  /** The session is begun anew; of several requests that fail together, the first counts. */
  private leaderFailed(error: unknown, request: number): void {
    if (!this.session.isCurrent(request)) return;
    this.session.restart();
    if (this.isStopped) return;
    this.leaderRests.fail();
    this.options.logger.debug("a leader cannot be asked", {
      leader: this.options.leaderId,
      error: error instanceof Error ? error.message : String(error),
    });
  }

  private async take(response: Response, request: number): Promise<void> {
    if (this.isStopped || !this.session.isCurrent(request)) return;
    if (response.errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(response.errorCode));
    this.leaderRests.succeed();
    this.session.begun(response.sessionId);
    const outOfRange: FollowedPartition[] = [];
    await this.options.pacer.run(this.takeAll(response, request, outOfRange));
    if (outOfRange.length > 0) this.meetLeader(outOfRange);
  }

  private *takeAll(
    { responses }: Response,
    request: number,
    outOfRange: FollowedPartition[],
  ): Steps<void> {
    for (const { topicId, partitions } of responses) {
      for (const data of partitions) {
        if (this.isStopped) return;
        const followed = this.session.find(topicId, data.partitionIndex);
        if (followed?.isAnsweredBy(request) !== true) continue;
        if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) outOfRange.push(followed);
        else this.takeOne(followed, data);
        yield;
      }
    }
    if (this.resting.size === 0) this.rests.succeed();
  }

  private takeOne(followed: FollowedPartition, data: PartitionData): void {
    const { logs } = this.options;
    const { partition } = followed;
    const { log } = partition;
    const { errorCode, divergingEpoch, records } = data;
    if (errorCode !== ErrorCode.NONE) return this.fail(followed, errorName(errorCode));
    try {
      // The rest of the answer counts only once the log has gone the leader's way (KAFKA-14704).
      if (divergingEpoch.epoch >= 0) {
        const offset = truncationOffset(log, divergingEpoch);
        return this.cut(followed, offset, () => logs.cuts.truncateReplica(log, offset));
      }
      const start = earlierStart(log, records);
      if (start !== null) {
        return this.cut(followed, start, async () => {
          await logs.truncateFullyAndStartAt(log, start);
          // The leader would not send from there: its log begins within the batch.
          if (this.isWanted(followed)) partition.appendFetched(data);
        });
      }
      followed.hasMoved = false;
      const { highWatermark, logStartOffset } = log;
      this.options.throttle.record(partition, records?.length ?? 0);
      if (partition.appendFetched(data)) this.unsafe.add(partition);
      else if (log.logStartOffset === logStartOffset) {
        if (log.highWatermark === highWatermark || !this.hasReaders) return;
      }
      const isInSync = log.logEndOffset >= data.highWatermark;
      if (this.options.throttle.holds(partition, isInSync)) this.rest(followed);
      else this.session.put(followed);
    } catch (error) {
      this.fail(followed, error);
    }
  }

  /** Fetches no more of the partition until its log is cut. */
  private cut(followed: FollowedPartition, offset: number, work: () => Promise<unknown>): void {
    const { partition } = followed;
    const { log } = partition;
    this.session.remove(followed);
    const isUnclean = offset < log.highWatermark;
    this.options.logger[isUnclean ? "warn" : "info"](
      isUnclean ? "committed records are cut: their leader was lost" : "log is cut",
      { log: log.name, offset, endOffset: log.logEndOffset, highWatermark: log.highWatermark },
    );
    partition.cutBy(work).then(
      () => this.fetch(followed),
      (error) => this.fail(followed, error),
    );
  }

  /** The leader's logs begin after these, or end before. */
  private async meetLeader(all: readonly FollowedPartition[]): Promise<void> {
    const { ask, nodeId } = this.options;
    for (const followed of all) this.session.remove(followed);
    let ranges: ReadonlyMap<FollowedPartition, LeaderRange>;
    try {
      ranges = await findRanges(ask, nodeId, all);
    } catch (error) {
      for (const followed of all) this.fail(followed, error);
      return;
    }
    await this.options.pacer.run(this.moveAllInto(ranges, all));
  }

  private *moveAllInto(
    ranges: ReadonlyMap<FollowedPartition, LeaderRange>,
    all: readonly FollowedPartition[],
  ): Steps<void> {
    for (const followed of all) {
      if (this.isStopped) return;
      const range = ranges.get(followed);
      if (!this.isWanted(followed)) continue;
      // What is out of range again waits until it is moved again.
      if (range === undefined || followed.hasMoved) this.fail(followed, "OFFSET_OUT_OF_RANGE");
      else this.moveInto(range, followed);
      followed.hasMoved = !followed.hasMoved;
      yield;
    }
  }

  private moveInto({ startOffset, endOffset }: LeaderRange, followed: FollowedPartition): void {
    const { logs } = this.options;
    const { log } = followed.partition;
    if (endOffset < log.logEndOffset) {
      this.cut(followed, endOffset, () => logs.truncateTo(log, endOffset));
    } else if (startOffset > log.logEndOffset) {
      this.cut(followed, startOffset, () => logs.truncateFullyAndStartAt(log, startOffset));
    } else this.fail(followed, "OFFSET_OUT_OF_RANGE");
  }

  private fail(followed: FollowedPartition, error: unknown): void {
    // After a change of metadata, the leader may hear of it later than this node.
    const isPassing = PASSING_ERRORS.has(String(error)) && !this.rests.isLong;
    if (this.isWanted(followed) && !this.isStopped && !isPassing) {
      const { leaderId } = this.options;
      const why = error instanceof Error ? error.message : String(error);
      this.warning.tell({ leader: leaderId, log: followed.partition.log.name, error: why });
    }
    this.rest(followed);
  }

  /** Fetches no more of the partition for a while. */
  private rest(followed: FollowedPartition): void {
    this.session.remove(followed);
    if (!this.isWanted(followed) || this.isStopped) return;
    this.resting.add(followed);
    this.rests.fail();
  }

  private retryResting(): void {
    const { resting } = this;
    const all = [...resting];
    resting.clear();
    for (const followed of all) this.fetch(followed);
  }
}
