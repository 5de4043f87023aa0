/** Fences the partitions in the store, and builds their logs in a new log directory. */
import { GROUP_METADATA_TOPIC, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { isStoreError } from "../../lib/object_store/object_store.ts";
import { syncFile } from "../../storage/backup/copy_file.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { loadLog } from "../../storage/log/log_loader.ts";
import { EVICTED_MARKER } from "../../storage/log/remote_markers.ts";
import {
  createStandaloneLogEnvironment,
  type StandaloneLogOptions,
} from "../../storage/log/standalone_log.ts";
import { partitionPrefix } from "../../storage/remote/layout.ts";
import { EMPTY_MANIFEST, type Manifest } from "../../storage/remote/manifest.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import { type Rebuild, rebuildAsLeader } from "../../storage/remote/rebuild_log.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";
import {
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  RECOVERY_POINT_CHECKPOINT,
  writeOffsetCheckpoint,
} from "../../storage/text_formats.ts";
import { partitionDirectoryName, type TopicPartition } from "../../storage/topic_partition.ts";
import { type OffsetReset, reconcileShareGroups } from "../backup/share_groups.ts";
import { mapConcurrently } from "./concurrently.ts";
import { fencePartition } from "./fence.ts";
import { highestSchemaId, type LogReading, resetOffsets } from "./internal_logs.ts";
import { type PlannedTopic, RestoreError } from "./plan.ts";

/**
 * Elections cause no checkpoint, so the old cluster may have reached a higher epoch than any in the
 * store. Clients that are still running ignore metadata with an epoch below one that they have seen.
 */
const LEADER_EPOCH_GAP = 1_000_000;

/** Epochs are 32-bit integers. A restore leaves half of their range for normal operation. */
const LEADER_EPOCH_MAX = 2 ** 30;

export interface RestoreLogsOptions extends StandaloneLogOptions, LogReading {
  readonly io: RemoteIo;
  readonly onStep: (step: string) => void;
  /** Called with the bytes of records downloaded so far, starting with 0. */
  readonly onBytes?: (bytes: number, totalBytes: number) => void;
}

export interface RestoredLog {
  readonly partition: TopicPartition;
  readonly startOffset: number;
  readonly endOffset: number;
  /** No record has a later epoch. */
  readonly leaderEpoch: number;
  readonly maxProducerId: number;
}

interface FencedPartition {
  readonly topic: PlannedTopic;
  readonly partition: TopicPartition;
  readonly objects: PartitionObjects;
  readonly manifest: Manifest;
}

export class LogsRestoration {
  /** By partition directory name. */
  readonly logs = new Map<string, RestoredLog>();
  readonly offsetResets: OffsetReset[] = [];
  highestSchemaId = 0;
  private downloadedBytes = 0;
  private totalBytes = 0;

  constructor(private readonly options: RestoreLogsOptions, private readonly directory: string) {}

  /** Resolves once the logs and their checkpoints are fsynced. */
  async run(topics: readonly PlannedTopic[], generation: number): Promise<void> {
    const all = topics.flatMap((topic) => topic.partitions.map((_, index) => ({ topic, index })));
    const fenced = await mapConcurrently(all, (each) => this.fence(each, generation));
    this.totalBytes = topics.filter(({ records }) => records === "downloaded")
      .reduce((sum, { logBytes }) => sum + logBytes, 0);
    this.options.onBytes?.(0, this.totalBytes);
    // Group offsets come last, because they depend on the end offsets of the other logs.
    for (const isOffsets of [false, true]) {
      const due = fenced.filter(({ topic }) => (topic.name === GROUP_METADATA_TOPIC) === isOffsets);
      await mapConcurrently(due, (each) => this.restore(each));
    }
    this.writeCheckpoints();
    const restored = topics.map(({ name: topic, id, config, partitions }) => ({
      name: topic,
      id,
      config,
      partitions: partitions.map((_, partition) =>
        this.logs.get(partitionDirectoryName({ topic, partition }))!
      ),
    }));
    for (const reset of await reconcileShareGroups(this.options, this.directory, restored)) {
      this.offsetResets.push(reset);
    }
  }

  private async fence(
    { topic, index }: { readonly topic: PlannedTopic; readonly index: number },
    generation: number,
  ): Promise<FencedPartition> {
    const { io, random, onStep } = this.options;
    const objects = new PartitionObjects(io, partitionPrefix(topic.name, topic.id, index));
    onStep(`fencing ${objects.prefix}`);
    // After tiering was disabled, the log must still continue after the offsets in its manifest.
    const manifest = topic.records !== "none" || topic.partitions[index].hasManifest
      ? await fencePartition(objects, generation, random)
      : EMPTY_MANIFEST;
    return { topic, partition: { topic: topic.name, partition: index }, objects, manifest };
  }

  private async restore(fenced: FencedPartition): Promise<void> {
    const { options, options: { files, cipher } } = this;
    const { topic, partition, manifest: { maxProducerId } } = fenced;
    const name = partitionDirectoryName(partition);
    options.onStep(`restoring ${name}`);
    const leaderEpoch = nextLeaderEpoch(fenced);
    const failures: unknown[] = [];
    const log = loadLog({ ...createStandaloneLogEnvironment(options, failures), cipher }, {
      partition,
      directory: joinPath(this.directory, name),
      topicId: topic.id,
      config: topic.config,
      clean: true,
      logStartOffset: 0,
      recoveryPoint: 0,
      highWatermark: 0,
      report() {},
    });
    try {
      await this.fill(log, fenced, leaderEpoch);
      await log.close();
    } catch (error) {
      log.abandon();
      if (!isStoreError(error, "missing") && !isStoreError(error, "corrupt")) {
        throw failures[0] ?? error;
      }
      throw new RestoreError(
        `failed to restore ${name}: ${error.message}; recover the object, or skip the topic with ` +
          `--exclude-topic ${topic.name}`,
      );
    }
    if (failures.length > 0) throw failures[0];
    for (const file of files.list(log.directory)) {
      syncFile(files, joinPath(log.directory, file.name));
    }
    await files.syncDirectoryInBackground(log.directory);
    const { logStartOffset: startOffset, logEndOffset: endOffset } = log;
    this.logs.set(name, { partition, startOffset, endOffset, leaderEpoch, maxProducerId });
  }

  private async fill(
    log: PartitionLog,
    { topic, objects, manifest }: FencedPartition,
    leaderEpoch: number,
  ): Promise<void> {
    const { options, options: { clock } } = this;
    const io: Rebuild["io"] = {
      readFooter: (...args) => options.io.readFooter(...args),
      readChunk: async (...args) => {
        const chunk = await options.io.readChunk(...args);
        this.downloadedBytes += chunk.batches.length;
        options.onBytes?.(this.downloadedBytes, this.totalBytes);
        return chunk;
      },
    };
    if (manifest.endOffset === 0 && manifest.startOffset === 0) return;
    const truncateFully = (offset: number) => log.truncateFullyAndStartAt(offset);
    const nowMs = clock.now();
    await rebuildAsLeader({ log, manifest, objects, io, truncateFully }, leaderEpoch, nowMs);
    if (log.logStartOffset < log.localStartOffset) log.setMarker(EVICTED_MARKER, true);
    if (topic.name === SCHEMAS_TOPIC) {
      this.highestSchemaId = Math.max(this.highestSchemaId, highestSchemaId(options, log));
    }
    if (topic.name !== GROUP_METADATA_TOPIC) return;
    const endOffsetOf = (topic: string, partition: number) =>
      this.logs.get(partitionDirectoryName({ topic, partition }))?.endOffset ?? 0;
    for (const reset of resetOffsets(options, log, endOffsetOf, { leaderEpoch, nowMs })) {
      this.offsetResets.push(reset);
    }
  }

  private writeCheckpoints(): void {
    const write = (name: string, offsetOf: (log: RestoredLog) => number) =>
      writeOffsetCheckpoint(
        this.options.files,
        joinPath(this.directory, name),
        this.logs.values().map((log) => ({ partition: log.partition, offset: offsetOf(log) }))
          .filter(({ offset }) => offset > 0).toArray(),
      );
    write(RECOVERY_POINT_CHECKPOINT, ({ endOffset }) => endOffset);
    write(HIGH_WATERMARK_CHECKPOINT, ({ endOffset }) => endOffset);
    write(LOG_START_CHECKPOINT, ({ startOffset }) => startOffset);
    write(CLEANER_CHECKPOINT, () => 0);
  }
}

function nextLeaderEpoch({ topic, partition, manifest }: FencedPartition): number {
  const epoch = LEADER_EPOCH_GAP + Math.max(
    topic.partitions[partition.partition].leaderEpoch,
    manifest.writer.leaderEpoch,
    manifest.epochs.at(-1)?.epoch ?? 0,
  );
  if (epoch <= LEADER_EPOCH_MAX) return epoch;
  throw new RestoreError(
    `the leader epoch of ${partitionDirectoryName(partition)} is too close to the maximum; skip ` +
      `the topic with --exclude-topic ${topic.name}`,
  );
}
