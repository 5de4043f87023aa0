/** Helpers for taking snapshots of an in-memory log while it is being written. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { FileSystemError, type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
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
import type { SnapshotGroup, SnapshotPartition } from "../backup/manifest.ts";
import { PinnedPartition } from "../backup/pinned_partition.ts";
import { TEST_TIME_MS } from "./batches.ts";
import { TEST_TOPIC_ID, type TestLog } from "./test_log.ts";

export const SNAPSHOT_DIRECTORY = "/snapshot";

/** A fake broker for one log, with hooks that run before and after its responses. */
export class LogSource implements SnapshotSource {
  topicId = TEST_TOPIC_ID;
  configs: { [name: string]: string } = {};
  leaderEpoch = 0;
  /** The number of `endOffsets` calls. */
  rounds = 0;
  beforeStart = () => {};
  beforeEnd = () => {};
  /** Runs after the end offset is read and before it is returned. */
  afterEnd = () => {};
  private highWatermark = 0;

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
    const response = new Map([["topic-0", this.log().lastStableOffset]]);
    this.highWatermark = this.log().highWatermark;
    this.afterEnd();
    return Promise.resolve(response);
  }

  highWatermarks(): Promise<PartitionOffsets> {
    return Promise.resolve(new Map([["topic-0", this.highWatermark]]));
  }

  nextProducerId(): Promise<number> {
    return Promise.resolve(7);
  }

  groups(): Promise<SnapshotGroup[]> {
    return Promise.resolve([]);
  }
}

/** Takes a snapshot of the log in `/data`, the second of two log directories. */
export function takeSnapshot(
  files: FileSystem,
  source: SnapshotSource,
  onBackoff = () => {},
): Promise<CreatedSnapshot> {
  return createSnapshot({
    files,
    random: new SeededRandom(1),
    source,
    logDirs: ["/other", "/data"],
    directory: SNAPSHOT_DIRECTORY,
    about: {
      createdAt: new Date(TEST_TIME_MS).toISOString(),
      clusterId: "cluster",
      nodeId: 1,
      programVersion: "test",
    },
    backoff: () => Promise.resolve(onBackoff()),
    onStep() {},
  });
}

/** Makes hard links fail, as they do across file systems. */
export function failLinks(files: MemoryFiles): void {
  files.failure = (operation, path) =>
    operation === "link" ? new FileSystemError("EXDEV", path) : null;
}

/** Returns the records of a snapshot's only partition, from its start offset. */
export function snapshotRecords(files: FileSystem, partition: SnapshotPartition): Record[] {
  const directory = joinPath(SNAPSHOT_DIRECTORY, "topic-0");
  return partition.files.filter(({ name }) => name.endsWith(".log")).flatMap(({ name }) => {
    const records: Record[] = [];
    for (const { batch } of batchesInFile(files, joinPath(directory, name))) {
      const bytes = batch.bytes.slice(batch.at, batch.end);
      if (!batch.isControl) records.push(...readRecords(new BatchView(bytes)));
    }
    return records;
  }).filter(({ offset }) => offset >= partition.startOffset);
}

/** Pins a log's files directly in the snapshot directory. */
export async function pinLog(
  { files, log: { partition, topicId } }: TestLog,
): Promise<PinnedPartition> {
  files.createDirectory(SNAPSHOT_DIRECTORY);
  const pinned = new PinnedPartition({
    files,
    logDirs: ["/data"],
    partition,
    topicId,
    directory: SNAPSHOT_DIRECTORY,
    backoff: () => Promise.resolve(),
  });
  await pinned.pin();
  return pinned;
}
