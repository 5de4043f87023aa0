/**
 * The shard of one partition of `__share_group_state`. The topic is not compacted, so the shard
 * bounds its log itself: it snapshots idle keys again, and deletes the records before the oldest
 * snapshot that is still needed.
 */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import type { KafkaError } from "../../../protocol/errors.ts";
import type { ShareRecord } from "../../../protocol/share_records/mod.ts";
import type { CoordinatorShard, ShardContext } from "../../runtime/shard.ts";
import { type ShareState, ShareStates, snapshotRecord, tombstoneRecord } from "./share_states.ts";

/** How many keys and ranges a background task visits between yields. */
const ENTRIES_PER_STEP = 256;

const COLD_INTERVAL = "share.coordinator.cold.partition.snapshot.interval.ms";
const PRUNE_INTERVAL = "share.coordinator.state.topic.prune.interval.ms";

export interface ShareShardOptions {
  readonly config: BrokerConfig;
  /** Advances the log start offset of the shard's partition. Throws `KafkaError`. */
  readonly deleteRecordsBefore: (offset: number) => void;
  /** Reports how long the load took, including the wait for other partitions. */
  readonly onLoaded: (elapsedMs: number) => void;
}

export class ShareShard implements CoordinatorShard<ShareRecord> {
  readonly states: ShareStates;
  private readonly createdMs: number;
  private isLoaded = false;
  /** The offset after the last replayed record. */
  private endOffset = 0;
  /** The records before this offset were obsolete at the previous pruning. */
  private obsoleteOffset = 0;
  /** Whether a key has been deleted since the last cold snapshots. */
  private hasDeletions = false;

  constructor(
    private readonly context: ShardContext<ShareRecord>,
    private readonly options: ShareShardOptions,
  ) {
    const { config } = options;
    this.createdMs = context.monotonic();
    this.states = new ShareStates({
      now: context.now,
      hasPartition: (topicId, partition) =>
        partition < (context.image().topicsById.get(topicId)?.partitions.length ?? 0),
      updatesPerSnapshot: () =>
        config.number("share.coordinator.snapshot.update.records.per.snapshot"),
    });
  }

  get usage(): ShareStates {
    return this.states;
  }

  replay(record: ShareRecord, offset: number): void {
    this.states.replay(record, offset);
    this.endOffset = offset + 1;
    if (record.value === null) this.hasDeletions = true;
  }

  /** The topic has no transactional records. */
  replayEndTransaction(): void {}

  onLoaded(): void {
    this.isLoaded = true;
    this.options.onLoaded(this.context.monotonic() - this.createdMs);
    // This broker's metadata includes its own election, and so every topic that an earlier
    // coordinator knew. A missing topic has therefore been deleted.
    this.deleteStateOfDeletedTopics();
    this.repeat(COLD_INTERVAL, () => this.snapshotColdKeys());
    this.repeat(PRUNE_INTERVAL, () => this.prune());
  }

  onUnloaded(): void {
    this.isLoaded = false;
  }

  onImage(_image: MetadataImage, changes: ImageChanges): void {
    if (changes.removedTopics.size > 0) this.deleteStateOfDeletedTopics();
  }

  private repeat(
    interval: typeof COLD_INTERVAL | typeof PRUNE_INTERVAL,
    task: () => Iterable<readonly ShareRecord[]>,
  ): void {
    this.context.timers.schedule(interval, this.options.config.number(interval), () => {
      this.repeat(interval, task);
      this.context.writeInBackground(task());
      return { records: [], response: undefined, ephemeral: true };
    });
  }

  /** Yields the records that `visit` returns for all keys, in chunks. */
  private *scan(visit: (state: ShareState) => ShareRecord | null): Generator<ShareRecord[]> {
    let records: ShareRecord[] = [];
    let entries = 0;
    for (const state of this.states.values()) {
      const record = visit(state);
      if (record !== null) records.push(record);
      entries += 1 + (record?.value?.stateBatches.length ?? 0);
      if (entries < ENTRIES_PER_STEP) continue;
      yield records;
      records = [];
      entries = 0;
    }
    yield records;
  }

  private tombstoneIfDeleted({ key }: ShareState): ShareRecord | null {
    return this.context.image().topicsById.has(key.topicId) ? null : tombstoneRecord(key);
  }

  private deleteStateOfDeletedTopics(): void {
    if (this.states.size === 0) return;
    this.context.writeInBackground(this.scan((state) => this.tombstoneIfDeleted(state)));
  }

  /** Also retries tombstones that could not be written when their topic was deleted. */
  private *snapshotColdKeys(): Generator<ShareRecord[]> {
    // Only a cold snapshot has two different timestamps. If all are cold, the log grows only by
    // keys that have been deleted again.
    let isGrowing = this.hasDeletions;
    this.hasDeletions = false;
    yield* this.scan((state) => {
      isGrowing ||= state.value.createTimestamp === state.value.writeTimestamp;
      return this.tombstoneIfDeleted(state);
    });
    if (!isGrowing) return;
    const now = this.context.now();
    const coldBefore = now - this.options.config.number(COLD_INTERVAL);
    yield* this.scan(({ key, value }) => {
      // A timestamp from before the clock was set back must not block pruning.
      if (value.writeTimestamp > coldBefore && value.writeTimestamp <= now) return null;
      const snapshotEpoch = value.snapshotEpoch + 1;
      return snapshotRecord(key, { ...value, snapshotEpoch, writeTimestamp: now });
    });
  }

  /**
   * Deletes the records that were already obsolete one interval ago. A committed snapshot may not be
   * on disk yet, and a power failure must not take both it and its predecessor.
   */
  private *prune(): Generator<ShareRecord[]> {
    let neededOffset = this.endOffset;
    yield* this.scan(({ snapshotOffset }) => {
      neededOffset = Math.min(neededOffset, snapshotOffset);
      return null;
    });
    if (!this.isLoaded) return;
    this.context.whenCommitted((error) => {
      // After an error, the next interval starts over.
      if (error !== null) return;
      this.deleteRecordsBefore(this.obsoleteOffset);
      this.obsoleteOffset = neededOffset;
    });
  }

  private deleteRecordsBefore(offset: number): void {
    if (offset === 0) return;
    try {
      this.options.deleteRecordsBefore(offset);
    } catch (error) {
      const { logger, partition } = this.context;
      const { message } = error as KafkaError;
      logger.warn("failed to prune share group state", { partition, offset, error: message });
    }
  }
}
