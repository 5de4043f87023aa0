/** A log that is written while a snapshot of it is taken. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { CompactedLog, textOf } from "./cleaning.ts";
import {
  LogSource,
  refuseLinks,
  SNAPSHOT_FOLDER,
  snapshotRecords,
  takeSnapshot,
} from "./snapshots.ts";
import { TEST_DIRECTORY } from "./test_log.ts";
import { readManifest } from "../backup/manifest.ts";
import { verifySnapshot } from "../backup/verify.ts";

/** A log, the broker that serves it, and the disk that both the log and the snapshot are on. */
export class Living {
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

  /** Takes a snapshot, which must be whole. Returns it with its records as `offset key=value`. */
  async take(pause = () => {}) {
    const created = await takeSnapshot(this.files, this.source, pause);
    this.files.failure = () => null;
    assertEquals(verifySnapshot(this.files, SNAPSHOT_FOLDER).problems, []);
    const [topic] = readManifest(this.files, SNAPSHOT_FOLDER).topics;
    const [partition] = topic.partitions;
    const texts = snapshotRecords(this.files, partition)
      .map((record) => `${record.offset} ${textOf(record)}`);
    return { ...created, topic, partition, texts, names: partition.files.map(({ name }) => name) };
  }

  /** Puts another file in a segment's place, with those of its batches that begin at these offsets. */
  rewrite(baseOffset: number, ...kept: readonly number[]): void {
    const path = `${TEST_DIRECTORY}/${logName(baseOffset)}`;
    const batches = [...batchesOf(this.files.readFile(path))]
      .filter((batch) => kept.includes(batch.baseOffset))
      .flatMap((batch) => [...batch.bytes.subarray(batch.at, batch.end)]);
    this.files.put(path, new Uint8Array(batches));
  }

  /** Whether a file of the snapshot is the log's own. */
  isShared(name: string): boolean {
    const [own, taken] = [TEST_DIRECTORY, `${SNAPSHOT_FOLDER}/topic-0`]
      .map((folder) => this.files.status(`${folder}/${name}`));
    return own!.inode === taken!.inode;
  }
}

export const TRANSACTIONAL = { producerEpoch: 0, baseSequence: 0, transactional: true };
export const INDEX_NAME = `${"0".repeat(20)}.txnindex`;

export const logName = (offset: number) => `${String(offset).padStart(20, "0")}.log`;

/** Runs a test with links, and on file systems that have none. */
export function linkedAndCopied(
  behaviour: string,
  run: (prepare: (living: Living) => void) => unknown,
) {
  Deno.test(`snapshot: ${behaviour}`, async () => void await run(() => {}));
  Deno.test(`snapshot, copied: ${behaviour}`, async () => {
    await run((living) => refuseLinks(living.files));
  });
}
