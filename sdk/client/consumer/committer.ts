/** Commits offsets, directly or through a producer's transaction. */
import type { OffsetAndMetadata } from "../../../client/admin/group_offsets.ts";
import { isRetriableError } from "../../../client/cluster.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { Position } from "../api.d.ts";
import { events } from "../diagnostics.ts";
import { ClientError } from "../errors.ts";
import type { Consumption } from "./consumption.ts";
import { staleRecordsError } from "./failures.ts";
import type { Partition, Progress } from "./partition.ts";
import { UNKNOWN } from "./record_buffer.ts";
import {
  OriginTag,
  type RecordOwner,
  type Transact,
  type TransactionLink,
} from "./transaction_link.ts";

const REBALANCE_ERRORS: readonly string[] = [
  "REBALANCE_IN_PROGRESS",
  "UNKNOWN_MEMBER_ID",
  "ILLEGAL_GENERATION",
  "FENCED_MEMBER_EPOCH",
  "STALE_MEMBER_EPOCH",
] satisfies ErrorName[];
const DELETION_ERRORS: readonly string[] = [
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
] satisfies ErrorName[];

interface Commit {
  readonly partition: Partition;
  readonly progress: Progress;
  readonly offset: number;
  readonly leaderEpoch: number;
}

function positionOf({ partition, offset }: Commit): Position {
  return { ...partition.id, offset };
}

function offsetOf(
  { partition: { id, topicId, metadata }, offset, leaderEpoch }: Commit,
): OffsetAndMetadata {
  return { ...id, offset, topicId, leaderEpoch, metadata };
}

function isCurrent({ partition, progress }: Pick<Commit, "partition" | "progress">): boolean {
  return partition.progress === progress && !partition.isLost;
}

export class Committer implements RecordOwner {
  private readonly queue = new SerialQueue();
  private readonly transientErrors = new WeakSet<object>();
  /** Uses the producer that last committed offsets of this consumer. */
  private transact: Transact | null = null;

  constructor(private readonly consumption: Consumption) {}

  /** Whether a commit or transaction of this consumer failed with `error`, and a redelivery may succeed. */
  isTransient(error: unknown): boolean {
    return this.transientErrors.has(error as object);
  }

  noteFailure(error: unknown): void {
    if (!(error instanceof ClientError)) return;
    if (error.retriable || error.code === "STALE_RECORDS" || this.isOwnershipError(error.code)) {
      this.transientErrors.add(error);
    }
  }

  /** With manual assignment, a rebalance error means that the group has members, which is permanent. */
  private isOwnershipError(code: string): boolean {
    const isMember = this.consumption.settings.partitions === undefined;
    return DELETION_ERRORS.includes(code) || (isMember && REBALANCE_ERRORS.includes(code));
  }

  /** Throws `TypeError` unless this consumer delivered the record. */
  progressOf(record: Position): Progress {
    const origin = OriginTag.of(record);
    if (origin.owner === this) return origin as Progress;
    throw new TypeError("Invalid record: another consumer delivered it");
  }

  private ownerOf(progress: Progress): Partition | null {
    const partition = this.consumption.scheduler.partitions.get(progress.name);
    return partition !== undefined && isCurrent({ partition, progress }) ? partition : null;
  }

  private commitAfter(progress: Progress, offset: number): Commit {
    const partition = this.ownerOf(progress);
    if (partition === null) throw staleRecordsError(progress.name);
    return { partition, progress, ...partition.positionAfter(offset) };
  }

  commitRecord(record: Position): Promise<void> {
    const commit = this.commitAfter(this.progressOf(record), record.offset);
    return this.queue.run(() => {
      if (commit.partition.isLost) throw staleRecordsError(commit.partition.name);
      return this.send([commit]);
    });
  }

  /** Fails if a partition was lost before its processed records were committed. */
  async commitAll(): Promise<void> {
    const partitions = [...this.consumption.scheduler.partitions.values()];
    for (const { progress } of partitions) progress.acceptTarget();
    await this.commitProcessed(partitions);
    const lost = partitions.find(({ isLost, progress }) =>
      isLost && progress.processed > progress.committed
    );
    if (lost !== undefined) throw staleRecordsError(lost.name);
  }

  /** Commits the records that are processed at the time of the call. */
  private commitProcessed(partitions: Iterable<Partition>): Promise<void> {
    const commits = Array.from(partitions, (partition) => {
      const { progress } = partition;
      return { partition, progress, offset: progress.processed, leaderEpoch: progress.epoch };
    });
    return this.queue.run(() => this.send(commits.filter(isCurrent)));
  }

  /** Like `commitProcessed`, but tolerates rebalances, after which the records are delivered again. */
  async commitIfOwned(partitions: Iterable<Partition>): Promise<void> {
    try {
      await this.commitProcessed(partitions);
    } catch (error) {
      if (!(error instanceof KafkaError) || !this.isOwnershipError(error.errorName)) throw error;
      this.consumption.context.reportRetry(error);
    }
  }

  /** Waits for the pending commits, and then commits the processed records under `autoCommit`. */
  flush(partitions: Iterable<Partition>): Promise<void> {
    return this.commitIfOwned(this.consumption.settings.autoCommit ? partitions : []);
  }

  /** It takes a transaction, because a delayed plain commit could overwrite the offset of a later one. */
  async commitGaps(): Promise<void> {
    const { transact, consumption: { scheduler, context } } = this;
    const findGaps = () =>
      [...scheduler.partitions.values()].filter((each) => this.endsWithGap(each));
    const [first] = findGaps();
    if (transact === null || first === undefined) return;
    // Partitions are held only once it starts, because a transaction ahead of it may wait for this consumer.
    const start = (): TransactionLink => {
      const quiet = findGaps();
      if (quiet.length === 0 || scheduler.isStopped) throw staleRecordsError(first.name);
      void scheduler.hold(quiet, () => Promise.allSettled([committing]));
      const lastOffsets = new Map(quiet.map(({ progress }) => [progress, progress.processed - 1]));
      return this.linkOffsets(lastOffsets, "gaps");
    };
    let link: TransactionLink | undefined;
    const committing = transact({
      prepare: () => (link ??= start()).prepare(),
      committed: (next) => link?.committed(next),
      failed: (error) => link?.failed(error),
    });
    try {
      await committing;
    } catch (error) {
      this.noteFailure(error);
      // The application may have closed its producer, which must not end consumption.
      if (!this.isTransient(error) && (error as ClientError).outcome !== "unknown") {
        this.transact = null;
      }
      context.reportRetry(error);
    }
  }

  /** Whether only markers and aborted batches follow the committed offset. Their deletion would look like a loss. */
  private endsWithGap(
    { id, progress, buffer, isIdle, isFlowing, sought, skipped }: Partition,
  ): boolean {
    if (!isIdle || !buffer.isDrained || !isFlowing || sought !== UNKNOWN || skipped.length > 0) {
      return false;
    }
    const { start, lastProcessed, processed } = progress;
    const resumed = start === this.consumption.member.lastCommitted(id) ? start : UNKNOWN;
    const committed = Math.max(progress.committed, resumed);
    return lastProcessed < committed && committed < processed;
  }

  private async send(all: readonly Commit[]): Promise<void> {
    const { member, cluster, settings, waits } = this.consumption;
    const commits = all.filter(({ progress, offset }) => offset > progress.committed).map(
      (commit) => {
        const { sent } = commit.progress;
        if (sent <= commit.offset) return commit;
        const leaderEpoch = isCurrent(commit)
          ? commit.partition.buffer.epochs.before(sent)
          : UNKNOWN;
        return { ...commit, offset: sent, leaderEpoch };
      },
    );
    if (commits.length === 0 || settings.group === null) return;
    for (const { progress, offset } of commits) progress.sent = offset;
    const offsets = commits.map(offsetOf);
    const sending = cluster.withRetries(() =>
      member.commit(offsets).catch((error) => {
        const isFinal = error instanceof KafkaError && this.isOwnershipError(error.errorName);
        if (isRetriableError(error) && !isFinal) throw error;
        return { error };
      })
    );
    const failure = await waits.request(`Committing for group "${settings.group}"`, sending);
    if (failure) throw failure.error;
    this.markCommitted(commits);
  }

  private markCommitted(commits: readonly Commit[]): void {
    for (const { partition, progress, offset } of commits) {
      partition.markCommitted(progress, offset);
    }
    if (!events.commit.hasSubscribers) return;
    const { context: { clientId }, settings: { group } } = this.consumption;
    events.commit.publish({ clientId, group: group!, offsets: commits.map(positionOf) });
  }

  link(records: readonly Position[]): TransactionLink {
    const { settings } = this.consumption;
    if (settings.group === null || settings.autoCommit) {
      throw new TypeError("consumed requires a consumer with a group and autoCommit: false");
    }
    const lastOffsets = new Map<Progress, number>();
    for (const record of records) {
      const progress = this.progressOf(record);
      lastOffsets.set(progress, Math.max(record.offset, lastOffsets.get(progress) ?? UNKNOWN));
    }
    return this.linkOffsets(lastOffsets, "records");
  }

  private linkOffsets(lastOffsets: Map<Progress, number>, of: "records" | "gaps"): TransactionLink {
    const { member, scheduler, context: { clock } } = this.consumption;
    const open = [...lastOffsets.keys()].flatMap((progress) => this.ownerOf(progress) ?? []);
    for (const partition of open) partition.openTransactions++;
    const end = () => {
      for (const partition of open.splice(0)) {
        partition.openTransactions--;
        scheduler.update(partition);
      }
    };
    let commits: Commit[] = [];
    return {
      prepare: () => {
        member.checkSession();
        commits = Array.from(
          lastOffsets,
          ([progress, offset]) =>
            this.commitAfter(progress, Math.max(offset, progress.committed - 1)),
        );
        return { offsets: commits.map(offsetOf), group: member.groupMetadata };
      },
      committed: (transact) => {
        this.transact = transact;
        for (const { progress, offset } of commits) progress.transacted = offset;
        for (const partition of open) partition.clearFailure();
        this.markCommitted(commits);
        end();
      },
      failed: (error) => {
        this.noteFailure(error);
        const isInDoubt = error instanceof ClientError && error.outcome === "unknown";
        for (const partition of open) {
          if (of === "gaps" || !lastOffsets.has(partition.progress)) continue;
          partition.noteFailure(lastOffsets.get(partition.progress)!, error, clock.monotonic());
          const attempted = commits.find((each) => each.partition === partition)?.offset;
          this.consumption.watch(this.rewind(partition, isInDoubt ? attempted : undefined));
        }
        end();
      },
    };
  }

  /** `inDoubt` is an offset that the failed transaction may have committed. */
  private rewind(partition: Partition, inDoubt?: number): Promise<void> {
    const { member, scheduler } = this.consumption;
    const { progress: failed, id, name } = partition;
    partition.reset();
    const { progress } = partition;
    return scheduler.hold([partition], async () => {
      // An earlier transaction or commit can still move the committed offset.
      await scheduler.until(() => partition.openTransactions === 0);
      await this.commitProcessed([]);
      const isCommitted = partition.sought === UNKNOWN || failed.committed >= partition.sought ||
        (inDoubt !== undefined && (await member.committed()).get(name)?.offset === inDoubt);
      if (this.ownerOf(progress) === null) return;
      if (!isCommitted) {
        return await member.seek(id.topic, id.partition, { offset: partition.sought });
      }
      partition.sought = UNKNOWN;
      member.rewind(id);
    });
  }
}
