/**
 * Takes snapshots while a simulated broker appends, rolls, compacts away tombstones and deletes old
 * records between any two disk operations. Each snapshot is checked against the full write history.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { CompactedLog, keyedBatch, textOf } from "../testing/cleaning.ts";
import {
  LogSource,
  SNAPSHOT_DIRECTORY,
  snapshotRecords,
  takeSnapshot,
} from "../testing/snapshots.ts";
import { SnapshotError } from "./create.ts";
import { readManifest, type SnapshotPartition } from "./manifest.ts";
import { verifySnapshot } from "./verify.ts";

const RUNS = scaled(300);
const KEYS = ["a", "b", "c", "d"];
/** The tombstone retention (`delete.retention.ms`). */
const DELETE_RETENTION_MS = 10;

interface Counts {
  snapshots: number;
  rejected: number;
  rounds: number;
  cleanings: number;
}

/** Performs random broker operations on a log. */
class Workload {
  readonly compacted: CompactedLog;
  /** All records that were written, by offset. */
  readonly history: string[] = [];
  cleanings = 0;
  private readonly random: SeededRandom;
  private isRunning = false;

  constructor(seed: number, private readonly compacts: boolean) {
    this.random = new SeededRandom(seed);
    this.compacted = new CompactedLog({
      // Determines how many segments compaction merges.
      segmentBytes: 100 + this.pick(1000),
      fileDeleteDelayMs: 0,
      deleteRetentionMs: DELETE_RETENTION_MS,
      compact: compacts,
      delete: !compacts,
    });
  }

  chance(probability: number): boolean {
    return this.random.fraction() < probability;
  }

  private pick(count: number): number {
    return Math.floor(this.random.fraction() * count);
  }

  private texts(): string[] {
    const texts = Array.from({ length: 1 + this.pick(3) }, () => {
      const offset = this.history.length;
      const text = `${KEYS[this.pick(KEYS.length)]}${this.chance(0.3) ? "!" : `=${offset}`}`;
      this.history.push(text);
      return text;
    });
    return texts;
  }

  /** Performs one random operation. */
  act(): void {
    const { compacted } = this;
    const { log } = compacted;
    const what = this.random.fraction();
    if (what < 0.4) compacted.append(keyedBatch(this.texts(), compacted.now));
    else if (what < 0.75) compacted.segment(this.texts().join(" "));
    else if (what < 0.95 && this.compacts) this.clean();
    else {
      const { logStartOffset, highWatermark } = log;
      log.raiseLogStart(logStartOffset + this.pick(1 + (highWatermark - logStartOffset) / 3));
    }
  }

  private clean(): void {
    const { compacted } = this;
    if (compacted.log.segments.closed.length === 0) return;
    this.cleanings++;
    // Clean the whole log again, so that expired tombstones are removed too.
    compacted.cleanedOffset = compacted.log.logStartOffset;
    compacted.clean();
    compacted.test.clock.advance(DELETE_RETENTION_MS * 2);
  }

  /**
   * Performs operations, each with the given probability. Their own disk operations trigger no
   * others.
   */
  actWhile(probability: number): void {
    this.isRunning = true;
    while (this.chance(probability)) this.act();
    this.isRunning = false;
  }

  /** Injects broker operations before each disk operation, and optionally makes hard links fail. */
  interleave(probability: number, failsLinks: boolean): void {
    const { files } = this.compacted.test;
    files.failure = (operation, path) => {
      if (this.isRunning) return null;
      this.actWhile(probability);
      return failsLinks && operation === "link" ? new FileSystemError("EXDEV", path) : null;
    };
  }

  stopInterleaving(): void {
    this.compacted.test.files.failure = () => null;
  }
}

/** Checks a snapshot's records against the write history. */
function check(
  history: readonly string[],
  { startOffset, endOffset }: SnapshotPartition,
  found: ReadonlyMap<number, string>,
  compacts: boolean,
): void {
  for (const [offset, text] of found) {
    assert(offset < endOffset, `offset ${offset} is not below the end offset ${endOffset}`);
    assertEquals(text, history[offset]);
  }
  if (!compacts) return assertEquals(found.size, endOffset - startOffset);
  for (const key of KEYS) {
    const last = history.slice(0, endOffset).findLastIndex((text) => text[0] === key);
    if (last < startOffset) continue;
    const latest = [...found].filter(([, text]) => text[0] === key).at(-1)?.[0];
    // A tombstone may be missing only if all earlier records with its key are missing too.
    const isValid = latest === last || (latest === undefined && history[last] === `${key}!`);
    assert(isValid, `${key} ends with offset ${latest} instead of ${last}`);
  }
}

async function run(seed: number, compacts: boolean, counts: Counts): Promise<void> {
  const workload = new Workload(seed, compacts);
  const { files } = workload.compacted.test;
  for (let i = 0; i < 8; i++) workload.act();
  const source = new LogSource(() => workload.compacted.log);
  let end = -1;
  const burst = workload.chance(0.5) ? 0.2 : 0.7;
  source.beforeStart = () => workload.actWhile(burst);
  source.beforeEnd = () => {
    workload.actWhile(burst);
    end = workload.compacted.log.lastStableOffset;
  };
  source.afterEnd = () => workload.actWhile(burst);
  workload.interleave(workload.chance(0.5) ? 0.01 : 0.05, workload.chance(0.5));
  try {
    await takeSnapshot(files, source);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    counts.rejected++;
    workload.stopInterleaving();
    assertEquals(files.list(SNAPSHOT_DIRECTORY), []);
    return;
  } finally {
    counts.rounds += source.rounds;
    counts.cleanings += workload.cleanings;
  }
  workload.stopInterleaving();
  counts.snapshots++;
  assertEquals(verifySnapshot(files, SNAPSHOT_DIRECTORY).problems, []);
  const [{ partitions: [partition] }] = readManifest(files, SNAPSHOT_DIRECTORY).topics;
  assertEquals(partition.endOffset, end);
  const records = snapshotRecords(files, partition);
  const found = new Map(records.map((record) => [record.offset, textOf(record)]));
  assertEquals(found.size, records.length);
  check(workload.history, partition, found, compacts);
}

for (const compacts of [true, false]) {
  const what = compacts ? "a compacted log" : "a log with retention";
  Deno.test(`snapshot: ${what} under concurrent changes is captured at one point in time`, async () => {
    const counts = { snapshots: 0, rejected: 0, rounds: 0, cleanings: 0 };
    await fc.assert(
      fc.asyncProperty(fc.integer(), (seed) => run(seed, compacts, counts)),
      { numRuns: RUNS, seed: 5 },
    );
    console.log(JSON.stringify(counts));
    assert(counts.snapshots > RUNS / 2);
  });
}
