/** Snapshots of a log on a disk in memory, which goes on living while they are taken. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { FileSystemError, type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { readRecords, type Record } from "../../protocol/records/read.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import type { PartitionLog } from "../log/log.ts";
import {
  type CreatedSnapshot,
  createSnapshot,
  type PartitionOffsets,
  type SnapshotSource,
  type SourceTopic,
} from "../backup/create.ts";
import type { SnapshotPartition } from "../backup/manifest.ts";
import { TEST_TIME_MS } from "./batches.ts";
import { TEST_TOPIC_ID } from "./test_log.ts";

export const SNAPSHOT_FOLDER = "/snapshot";

/** Answers as the broker of a log would, and lets a test act before and after each answer. */
export class LogSource implements SnapshotSource {
  topicId = TEST_TOPIC_ID;
  configs: { [name: string]: string } = {};
  leaderEpoch = 0;
  /** How often the ends were asked for. */
  rounds = 0;
  beforeStart = () => {};
  beforeEnd = () => {};
  /** After the end was read and before the answer is known. */
  afterEnd = () => {};

  constructor(private readonly log: () => PartitionLog) {}

  topics(): Promise<SourceTopic[]> {
    const { topicId: id, configs, leaderEpoch } = this;
    return Promise.resolve([{ name: "topic", id, configs, leaderEpochs: [leaderEpoch] }]);
  }

  startOffsets(): Promise<PartitionOffsets> {
    this.beforeStart();
    return Promise.resolve(new Map([["topic-0", this.log().logStartOffset]]));
  }

  endOffsets(): Promise<PartitionOffsets> {
    this.rounds++;
    this.beforeEnd();
    const answer = new Map([["topic-0", this.log().lastStableOffset]]);
    this.afterEnd();
    return Promise.resolve(answer);
  }

  nextProducerId(): Promise<number> {
    return Promise.resolve(7);
  }
}

/** Takes a snapshot of the log in `/data`, the second of two log directories. */
export function takeSnapshot(
  files: FileSystem,
  source: SnapshotSource,
  pause = () => {},
): Promise<CreatedSnapshot> {
  return createSnapshot({
    files,
    source,
    logDirs: ["/other", "/data"],
    folder: SNAPSHOT_FOLDER,
    about: {
      createdAt: new Date(TEST_TIME_MS).toISOString(),
      clusterId: "cluster",
      nodeId: 1,
      programVersion: "test",
    },
    pause: () => Promise.resolve(pause()),
    onStep() {},
  });
}

/** Has the disk refuse links, as between two file systems. */
export function refuseLinks(files: MemoryFiles): void {
  files.failure = (operation, path) =>
    operation === "link" ? new FileSystemError("EXDEV", path) : null;
}

/** The records that a snapshot has of its only partition, from its start on. */
export function snapshotRecords(files: FileSystem, partition: SnapshotPartition): Record[] {
  const folder = joinPath(SNAPSHOT_FOLDER, "topic-0");
  return partition.files.filter(({ name }) => name.endsWith(".log")).flatMap(({ name }) => {
    const records: Record[] = [];
    for (const { batch } of batchesInFile(files, joinPath(folder, name))) {
      const bytes = batch.bytes.slice(batch.at, batch.end);
      if (!batch.isControl) records.push(...readRecords(new BatchView(bytes)));
    }
    return records;
  }).filter(({ offset }) => offset >= partition.startOffset);
}
