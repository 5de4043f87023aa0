/** Moves the delayed jobs of its assigned levels to their next level or to the queue, and then commits them. */
import { deleteRecords } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import type { FetchedPartition } from "../../../client/consumer/fetcher.ts";
import type { LostPosition } from "../../../client/consumer/lost_position.ts";
import { decodeBatches, type DecodedBatch } from "../../../client/consumer/reader.ts";
import { currentTopic } from "../../../client/producer/topic_sender.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import type { CompressionId } from "../../../protocol/records/compression/codecs.ts";
import { recordsOf } from "../../../protocol/records/read.ts";
import { Calls } from "../../runtime/calls.ts";
import type { Wait } from "../../runtime/progress.ts";
import { JobSender } from "../job_sender.ts";
import { BrokerTime } from "./broker_time.ts";
import { delayed, type Hop, Page } from "./levels.ts";
import { CLOCK_PARTITION } from "./topic.ts";

/** Bounds the memory of each level, and how long a burst in one delays the others. Its last batch may exceed it. */
const PAGE_BYTES = 128 * 1024;
const POLL_MS = 100;
const LONG_POLL_MS = 20_000;

/** A step of the broker's clock is noticed after this long. */
const SLEEP_MS_MAX = 300_000;

/** The jobs of a crashed worker wait this long. Only the classic protocol lets a client choose it. */
const SESSION_TIMEOUT_MS = 10_000;

/** A rebalance waits for a heartbeat, so they are this frequent for `ACTIVE_MS` after a job or a rebalance. */
const HEARTBEAT_MS = 500;
const ACTIVE_MS = 15_000;

const REJECTIONS: readonly unknown[] = [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.INVALID_RECORD];
const REJECTED_DELAY_MS = 60_000;

export interface ForwarderOptions {
  readonly queue: string;
  readonly compression?: CompressionId;
  readonly openCluster: () => ClusterClient;
  readonly report: (error: Error) => void;
  readonly warn?: (message: string) => void;
}

interface Level {
  readonly page: Page;
  readonly batches: readonly DecodedBatch[];
  committed: number;
}

function positionOf({ page: { offset }, batches }: Level): { offset: number; leaderEpoch: number } {
  const last = batches.findLast(({ batch }) => batch.baseOffset < offset);
  return { offset, leaderEpoch: last?.batch.leaderEpoch ?? -1 };
}

export class Forwarder {
  readonly cluster: ClusterClient;
  readonly consumer: Consumer;
  private readonly topic: string;
  private readonly clusters: readonly ClusterClient[];
  private readonly calls: Calls;
  private readonly toQueue: JobSender;
  private readonly toLevel: JobSender;
  private readonly time: BrokerTime;
  /** The partitions that have uncommitted jobs in memory. */
  private readonly levels = new Map<number, Level>();
  /** It outlasts the session, or a job whose handler blocks the event loop before the commit could repeat forever. */
  private readonly forwarded = new Map<number, ReturnType<typeof positionOf>>();
  private readonly purged = new Map<number, number>();
  /** A revocation waits for the current round, so that a rebalance repeats no job. */
  private readonly rounds = new SerialQueue();
  /** The monotonic times of the next round, of the end of the long fetches, and of the last frequent heartbeat. */
  private nextRoundMs = 0;
  private longFetchEndMs = 0;
  private activeUntilMs = 0;

  constructor(private readonly options: ForwarderOptions, readonly topicId: string) {
    const { queue, compression, openCluster } = options;
    this.topic = delayedTopicOf(queue);
    this.clusters = [openCluster(), openCluster(), openCluster()];
    const [cluster, fetchCluster, groupCluster] = this.clusters;
    this.cluster = cluster;
    this.calls = new Calls(cluster.clock);
    // A job may have met the size limit only because its producer compressed it.
    const encoding = { compression, compressesOversized: true };
    this.toQueue = new JobSender(cluster, this.calls, queue, encoding);
    this.toLevel = new JobSender(cluster, this.calls, this.topic, encoding);
    this.time = new BrokerTime(cluster.clock, async () => {
      const probe = { timestamp: cluster.clock.now() };
      return (await this.toLevel.send(probe, Infinity, CLOCK_PARTITION)).timestamp;
    });
    this.consumer = new Consumer({
      cluster,
      fetchCluster,
      groupCluster,
      groupId: this.topic,
      protocol: "classic",
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      heartbeatMsMax: () =>
        cluster.clock.monotonic() < this.activeUntilMs ? HEARTBEAT_MS : Infinity,
      metadataRefreshMs: SLEEP_MS_MAX,
      partitionBytesMax: PAGE_BYTES,
      initial: () => "beginning",
      onLost: () => this.levels.clear(),
      // The classic protocol always revokes all partitions.
      onRevoked: () => this.rounds.run(() => Promise.resolve(this.levels.clear())),
      onAssigned: (partitions) => {
        const hasOtherMembers = partitions.length <= CLOCK_PARTITION;
        if (hasOtherMembers) this.markActive();
        this.purged.clear();
        return this.awaitRound();
      },
      onPositionLost: (lost) => this.reportLoss(lost),
    });
    this.consumer.subscribe([this.topic]);
  }

  /** The consumer retries these in the background, so `step` does not fail. */
  *waits(): Iterable<Wait> {
    const { topic, consumer, clusters: [cluster, , groupCluster] } = this;
    const sinceMs = consumer.unconfirmedSinceMs ?? Infinity;
    const cause = groupCluster.lastRetry?.error ?? "the coordinator has not responded";
    yield { code: "UNAVAILABLE", subject: `Joining group ${topic}`, cause, sinceMs, topic };
    for (const partition of consumer.assignment.get(topic) ?? []) {
      const wait = consumer.fetchWait({ topic, partition });
      if (wait === undefined || this.levels.has(partition)) continue;
      const cause = wait.cause ?? cluster.lastRetry?.error ?? "the leader has not responded";
      yield { ...wait, code: "UNAVAILABLE", subject: `Fetching ${topic}`, cause, topic, partition };
    }
  }

  private reportLoss({ topic, partition, offset, reason }: LostPosition): void {
    this.forwarded.delete(partition);
    const message =
      `Delayed jobs may be lost: ${topic}-${partition} was ${reason} at offset ${offset}`;
    this.options.report(new Error(message));
  }

  /** Whether every assigned level has a position, and either a page or a working leader. */
  private get isSettled(): boolean {
    const { consumer, consumer: { memberId, positions, assignment } } = this;
    if (!memberId || positions.length !== (assignment.get(this.topic)?.length ?? 0)) return false;
    return positions.every((each) => this.levels.has(each.partition) || !consumer.fetchWait(each));
  }

  /** A fetch omits the levels that have a page or are not settled, so it must end before they need the next fetch. */
  private poll(): Promise<readonly FetchedPartition[]> {
    const { isSettled, clusters: [{ clock }, fetchCluster] } = this;
    if (!isSettled && clock.monotonic() < this.longFetchEndMs) fetchCluster.disconnect();
    if (!isSettled) this.longFetchEndMs = 0;
    const untilRoundMs = this.levels.size === 0 ? Infinity : this.nextRoundMs - clock.monotonic();
    if (!isSettled || untilRoundMs <= POLL_MS) return this.consumer.pollBatches(POLL_MS, true);
    const waitMs = Math.min(LONG_POLL_MS, untilRoundMs);
    this.longFetchEndMs = Math.max(this.longFetchEndMs, clock.monotonic() + waitMs);
    return this.consumer.pollBatches(waitMs, true);
  }

  /** Forwards at most one page of each level. After an error, the next call continues with the remaining jobs. */
  async step(): Promise<void> {
    const responses = await this.poll();
    await this.rounds.run(async () => {
      for (const fetched of responses) await this.accept(fetched);
      const isDue = this.cluster.clock.monotonic() >= this.nextRoundMs || this.time.hasStepped;
      if (this.levels.size === 0 || !isDue) return;
      const nowMs = await this.time.now();
      if (!this.consumer.checkSession()) return;
      const forward = ([partition, level]: [number, Level]) =>
        level.page.forward(nowMs, (hop) => this.send(hop))
          .finally(() => this.forwarded.set(partition, positionOf(level)));
      const results = await Promise.allSettled(Array.from(this.levels, forward));
      await this.commit();
      for (const result of results) if (result.status === "rejected") throw result.reason;
      const releases = Array.from(this.levels.values(), ({ page }) => page.releaseMs);
      this.nextRoundMs = Math.min(nowMs + SLEEP_MS_MAX, ...releases) - this.time.offsetMsMax;
    });
  }

  markActive(): void {
    this.activeUntilMs = this.cluster.clock.monotonic() + ACTIVE_MS;
  }

  /** Resolves once the current round has committed or failed. */
  async awaitRound(): Promise<void> {
    await this.rounds.run(() => Promise.resolve());
  }

  private async accept(fetched: FetchedPartition): Promise<void> {
    const { partition, offset, topicId } = fetched;
    if (topicId !== this.topicId) throw new Error(`Topic ${this.topic} was created again`);
    const budget = { bytes: PAGE_BYTES };
    const { batches, nextOffset } = await decodeBatches(fetched.batches, offset, budget);
    const forwarded = this.forwarded.get(partition);
    const jobs = batches.flatMap(({ batch, data }) => {
      // After a truncation, a later leader epoch has other jobs at the same offsets.
      const from = forwarded && batch.leaderEpoch <= forwarded.leaderEpoch ? forwarded.offset : 0;
      return [...recordsOf(batch, data)].filter((job) => job.offset >= Math.max(offset, from));
    }).filter(({ value }) => partition !== CLOCK_PARTITION || value !== null);
    if (!this.consumer.advance(fetched, nextOffset) || nextOffset === offset) return;
    const page = new Page(partition, jobs, nextOffset);
    this.levels.set(partition, { page, batches, committed: offset });
    this.consumer.pause(fetched);
    this.nextRoundMs = 0;
  }

  /** It has no deadline, because only the producer's own retries are idempotent. */
  private async send({ record, level }: Hop): Promise<void> {
    try {
      await (level === undefined ? this.toQueue : this.toLevel).send(record, Infinity, level);
    } catch (error) {
      if (level !== undefined || !REJECTIONS.includes(codeOf(error))) throw error;
      // The job must neither be lost nor block its level.
      const subject = `Topic ${this.options.queue} rejects a due job`;
      this.options.report(new Error(`${subject}, which is retried every minute: ${error}`));
      await this.send(delayed(record, { delayMs: REJECTED_DELAY_MS }));
    }
  }

  private async commit(): Promise<void> {
    const { topic, topicId } = this;
    const moved = [...this.levels].filter(([, { page, committed }]) => page.offset > committed);
    await this.consumer.commit(
      moved.map(([partition, level]) => ({
        topic,
        topicId,
        partition,
        ...positionOf(level),
        metadata: topicId,
      })),
    );
    for (const [partition, level] of moved) {
      level.committed = level.page.offset;
      if (level.committed < level.page.endOffset) continue;
      this.levels.delete(partition);
      this.consumer.resume({ topic, partition });
    }
  }

  /**
   * Deletes the forwarded jobs, which would otherwise run again once the group's offsets expire. An offset's metadata
   * proves that a forwarder committed it, and for this topic. A purge waits for the followers, so it needs another client.
   */
  async purge(admin: ClusterClient): Promise<void> {
    const { topic, topicId, consumer, purged } = this;
    const moved = new Map(consumer.positions.map((each) => [each.partition, each.offset]));
    for (const [level, { committed }] of this.levels) moved.set(level, committed);
    for (const [level, offset] of purged) if (moved.get(level) === offset) moved.delete(level);
    if ([...moved.keys()].every((level) => level === CLOCK_PARTITION)) return;
    // After a truncation, the committed offset is ahead of the position.
    const proven = [...(await consumer.committed()).values()].filter((each) =>
      each.metadata === topicId && each.offset <= (moved.get(each.partition) ?? -1)
    );
    if (proven.length > 0) {
      if ((await currentTopic(admin, topic, false)).topicId !== topicId) return;
      await deleteRecords(admin, topic, proven);
    }
    for (const [level, offset] of moved) purged.set(level, offset);
  }

  /** Ends all pending work. */
  disconnect(): void {
    for (const cluster of this.clusters) cluster.close();
    this.calls.interrupt("was interrupted");
  }
}
