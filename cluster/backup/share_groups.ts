/** Makes the share groups of a restored log directory consistent with its topics, before it is used. */
import { GROUP_METADATA_TOPIC, SHARE_GROUP_STATE_TOPIC } from "../../config/internal_topics.ts";
import { joinPath } from "../../lib/fs/files.ts";
import {
  type EncodedRecord,
  UnknownCoordinatorRecordError,
} from "../../protocol/coordinator_record.ts";
import { groupRecords } from "../../protocol/group_records/mod.ts";
import { BatchBuilder } from "../../protocol/records/builder.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { shareRecords } from "../../protocol/share_records/mod.ts";
import { syncFile } from "../../storage/backup/copy_file.ts";
import type { LogConfig } from "../../storage/log/log_config.ts";
import { loadLog } from "../../storage/log/log_loader.ts";
import {
  createStandaloneLogEnvironment,
  type StandaloneLogOptions,
} from "../../storage/log/standalone_log.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { LOG_SUFFIX } from "../../storage/segment/file_names.ts";
import {
  HIGH_WATERMARK_CHECKPOINT,
  readOffsetCheckpoint,
  RECOVERY_POINT_CHECKPOINT,
  writeOffsetCheckpoint,
} from "../../storage/text_formats.ts";
import { partitionDirectoryName, type TopicPartition } from "../../storage/topic_partition.ts";
import { RestoredShareGroups } from "./share_corrections.ts";

/** A batch ends before the record that would exceed this size. */
const BATCH_BYTES = 64 * 1024;

export interface RestoredTopic {
  readonly name: string;
  readonly id: string;
  readonly config: LogConfig;
  /** By partition. No record has a later leader epoch. */
  readonly partitions: readonly {
    readonly startOffset: number;
    readonly endOffset: number;
    readonly leaderEpoch: number;
  }[];
}

/** A group's position that was beyond the end of its partition. */
export interface OffsetReset {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

/** The logs must be closed and have their checkpoints. Writes nothing if there are no share groups. */
export async function reconcileShareGroups(
  options: StandaloneLogOptions,
  directory: string,
  topics: readonly RestoredTopic[],
): Promise<OffsetReset[]> {
  const logs = new InternalLogs(options, directory);
  const groups = topics.find(({ name }) => name === GROUP_METADATA_TOPIC);
  const states = topics.find(({ name }) => name === SHARE_GROUP_STATE_TOPIC);
  const restored = new RestoredShareGroups();
  logs.replay(groups, (key, value, i) => restored.replayGroup(groupRecords.decode(key, value), i));
  logs.replay(states, (key, value, i) => restored.replayState(shareRecords.decode(key, value), i));
  const byId = new Map(topics.map((topic) => [topic.id, topic]));
  const corrections = restored.corrections(
    (topicId, partition) => byId.get(topicId)?.partitions[partition]?.endOffset,
    options.clock.now(),
  );
  for (const [index, records] of corrections.groups) await logs.append(groups!, index, records);
  for (const [index, records] of corrections.states) await logs.append(states!, index, records);
  logs.updateCheckpoints();
  return corrections.resets.map(({ key: { groupId, topicId, partition }, from, to }) => (
    { group: groupId, topic: byId.get(topicId)!.name, partition, from, to }
  ));
}

class InternalLogs {
  /** The new end offsets, by partition directory name. */
  private readonly ends = new Map<string, { partition: TopicPartition; offset: number }>();

  constructor(private readonly options: StandaloneLogOptions, private readonly directory: string) {}

  private pathOf({ name: topic }: RestoredTopic, partition: number): string {
    return joinPath(this.directory, partitionDirectoryName({ topic, partition }));
  }

  /** Skips transactions, which contain only offset commits. */
  replay(
    topic: RestoredTopic | undefined,
    each: (key: Uint8Array, value: Uint8Array | null, index: number) => void,
  ): void {
    const { files } = this.options;
    for (const index of topic?.partitions.keys() ?? []) {
      const path = this.pathOf(topic!, index);
      const names = files.list(path).map(({ name }) => name);
      for (const name of names.filter((each) => each.endsWith(LOG_SUFFIX)).sort()) {
        for (const { batch } of batchesInFile(files, joinPath(path, name))) {
          if (batch.isControl || batch.isTransactional) continue;
          for (const { key, value } of readRecords(batch)) {
            if (key !== null) skippingUnknown(() => each(key, value, index));
          }
        }
      }
    }
  }

  async append(
    topic: RestoredTopic,
    index: number,
    records: readonly EncodedRecord[],
  ): Promise<void> {
    const { files, clock } = this.options;
    const { startOffset, endOffset, leaderEpoch } = topic.partitions[index];
    const partition = { topic: topic.name, partition: index };
    const directory = this.pathOf(topic, index);
    const failures: unknown[] = [];
    const log = loadLog(createStandaloneLogEnvironment(this.options, failures), {
      partition,
      directory,
      topicId: topic.id,
      config: topic.config,
      clean: true,
      logStartOffset: startOffset,
      recoveryPoint: endOffset,
      highWatermark: endOffset,
      report() {},
    });
    try {
      for (const batch of batchesOf(records, clock.now())) {
        log.appendAsLeader(batch, leaderEpoch, "coordinator");
        log.flush(false);
      }
      await log.close();
    } catch (error) {
      log.abandon();
      throw failures[0] ?? error;
    }
    if (failures.length > 0) throw failures[0];
    for (const { name } of files.list(directory)) syncFile(files, joinPath(directory, name));
    await files.syncDirectoryInBackground(directory);
    this.ends.set(partitionDirectoryName(partition), { partition, offset: log.logEndOffset });
  }

  updateCheckpoints(): void {
    if (this.ends.size === 0) return;
    const { files } = this.options;
    for (const name of [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT]) {
      const path = joinPath(this.directory, name);
      const offsets = new Map([...readOffsetCheckpoint(files, path), ...this.ends]);
      writeOffsetCheckpoint(files, path, offsets.values());
    }
  }
}

/** The coordinators skip the records of a later Kafka version too. */
function skippingUnknown(replay: () => void): void {
  try {
    replay();
  } catch (error) {
    if (!(error instanceof UnknownCoordinatorRecordError)) throw error;
  }
}

function* batchesOf(records: readonly EncodedRecord[], timestamp: number): Generator<Uint8Array> {
  let batch = new BatchBuilder();
  for (const { key, value } of records) {
    const size = key.length + (value?.length ?? 0);
    if (batch.recordCount > 0 && batch.recordBytes + size > BATCH_BYTES) {
      yield batch.build();
      batch = new BatchBuilder();
    }
    batch.append({ key, value, timestamp });
  }
  if (batch.recordCount > 0) yield batch.build();
}
