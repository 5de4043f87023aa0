/** A log that is written to while a snapshot is taken. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { CompactedLog, textOf } from "./cleaning.ts";
import {
  failLinks,
  LogSource,
  SNAPSHOT_DIRECTORY,
  snapshotRecords,
  takeSnapshot,
} from "./snapshots.ts";
import { TEST_DIRECTORY } from "./test_log.ts";
import { readManifest } from "../backup/manifest.ts";
import { verifySnapshot } from "../backup/verify.ts";

/** A log, a fake broker that serves it, and the disk that holds both the log and the snapshot. */
export class LiveLog {
  readonly compacted: CompactedLog;
  readonly source: LogSource;

  constructor(config = {}) {
    this.compacted = new CompactedLog({ fileDeleteDelayMs: 0, ...config });
    this.source = new LogSource(() => this.log);
  }

  get log() {
    return this.compacted.log;
  }

  get files(): MemoryFiles {
    return this.compacted.test.files;
  }

  /** Takes and verifies a snapshot. Returns it with its records as `offset key=value`. */
  async take(onBackoff = () => {}) {
    const created = await takeSnapshot(this.files, this.source, onBackoff);
    this.files.failure = () => null;
    assertEquals(verifySnapshot(this.files, SNAPSHOT_DIRECTORY).problems, []);
    const [topic] = readManifest(this.files, SNAPSHOT_DIRECTORY).topics;
    const [partition] = topic.partitions;
    const texts = snapshotRecords(this.files, partition)
      .map((record) => `${record.offset} ${textOf(record)}`);
    return { ...created, topic, partition, texts, names: partition.files.map(({ name }) => name) };
  }

  /** Replaces a segment file with one that has only the batches at the `retained` base offsets. */
  rewrite(baseOffset: number, ...retained: readonly number[]): void {
    const path = `${TEST_DIRECTORY}/${logName(baseOffset)}`;
    const batches = [...batchesOf(this.files.readFile(path))]
      .filter((batch) => retained.includes(batch.baseOffset))
      .flatMap((batch) => [...batch.bytes.subarray(batch.at, batch.end)]);
    this.files.put(path, new Uint8Array(batches));
  }

  /** Whether a snapshot file is a hard link to the log's file. */
  isShared(name: string): boolean {
    const [original, snapshot] = [TEST_DIRECTORY, `${SNAPSHOT_DIRECTORY}/topic-0`]
      .map((directory) => this.files.status(`${directory}/${name}`));
    return original!.inode === snapshot!.inode;
  }
}

export const TRANSACTIONAL = { producerEpoch: 0, baseSequence: 0, transactional: true };
export const INDEX_NAME = `${"0".repeat(20)}.txnindex`;

export const logName = (offset: number) => `${String(offset).padStart(20, "0")}.log`;

/** Registers a test twice: with hard links, and on a file system that does not support them. */
export function linkedAndCopied(
  name: string,
  run: (prepare: (live: LiveLog) => void) => unknown,
) {
  Deno.test(`snapshot: ${name}`, async () => void await run(() => {}));
  Deno.test(`snapshot, copied: ${name}`, async () => {
    await run((live) => failLinks(live.files));
  });
}
