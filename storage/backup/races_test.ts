/**
 * Snapshots of a log at which a broker is at work in between any two operations of the disk: it
 * appends, rolls, compacts until tombstones are gone, and deletes what is old. Whatever comes of the
 * snapshot is held against everything that was ever written.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { CompactedLog, keyedBatch, textOf } from "../testing/cleaning.ts";
import { LogSource, SNAPSHOT_FOLDER, snapshotRecords, takeSnapshot } from "../testing/snapshots.ts";
import { SnapshotError } from "./create.ts";
import { readManifest, type SnapshotPartition } from "./manifest.ts";
import { verifySnapshot } from "./verify.ts";

const RUNS = 300;
const KEYS = ["a", "b", "c", "d"];
/** Longer than tombstones are kept, in milliseconds. */
const DELETE_RETENTION_MS = 10;

interface Counts {
  snapshots: number;
  refused: number;
  rounds: number;
  cleanings: number;
}

/** A broker at work on a log, at random. */
class Work {
  readonly compacted: CompactedLog;
  /** All records that were written, by offset. */
  readonly history: string[] = [];
  cleanings = 0;
  private readonly random: SeededRandom;
  private isAtWork = false;

  constructor(seed: number, private readonly compacts: boolean) {
    this.random = new SeededRandom(seed);
    this.compacted = new CompactedLog({
      // How many segments compaction makes one of.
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

  /** One thing that a broker does. */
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
    // All of it again, so that tombstones whose time has come go as well.
    compacted.cleanedOffset = compacted.log.logStartOffset;
    compacted.clean();
    compacted.test.clock.advance(DELETE_RETENTION_MS * 2);
  }

  /** Works as long as chance has it; what the disk is asked for meanwhile is its own. */
  actWhile(probability: number): void {
    this.isAtWork = true;
    while (this.chance(probability)) this.act();
    this.isAtWork = false;
  }

  /** Lets the broker work before the disk does what it is asked to, and refuses links or not. */
  disturb(probability: number, refusesLinks: boolean): void {
    const { files } = this.compacted.test;
    files.failure = (operation, path) => {
      if (this.isAtWork) return null;
      this.actWhile(probability);
      return refusesLinks && operation === "link" ? new FileSystemError("EXDEV", path) : null;
    };
  }

  leaveAlone(): void {
    this.compacted.test.files.failure = () => null;
  }
}

/** What a snapshot must hold of everything that was written. */
function check(
  history: readonly string[],
  { startOffset, endOffset }: SnapshotPartition,
  found: ReadonlyMap<number, string>,
  compacts: boolean,
): void {
  for (const [offset, text] of found) {
    assert(offset < endOffset, `offset ${offset} is beyond the cut ${endOffset}`);
    assertEquals(text, history[offset]);
  }
  if (!compacts) return assertEquals(found.size, endOffset - startOffset);
  for (const key of KEYS) {
    const last = history.slice(0, endOffset).findLastIndex((text) => text[0] === key);
    if (last < startOffset) continue;
    const left = [...found].filter(([, text]) => text[0] === key).at(-1)?.[0];
    // A tombstone may be gone, but then all that it deletes is.
    const isRight = left === last || (left === undefined && history[last] === `${key}!`);
    assert(isRight, `${key} ends with offset ${left} instead of ${last}`);
  }
}

async function run(seed: number, compacts: boolean, counts: Counts): Promise<void> {
  const work = new Work(seed, compacts);
  const { files } = work.compacted.test;
  for (let i = 0; i < 8; i++) work.act();
  const source = new LogSource(() => work.compacted.log);
  let end = -1;
  const burst = work.chance(0.5) ? 0.2 : 0.7;
  source.beforeStart = () => work.actWhile(burst);
  source.beforeEnd = () => {
    work.actWhile(burst);
    end = work.compacted.log.lastStableOffset;
  };
  source.afterEnd = () => work.actWhile(burst);
  work.disturb(work.chance(0.5) ? 0.01 : 0.05, work.chance(0.5));
  try {
    await takeSnapshot(files, source);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    counts.refused++;
    work.leaveAlone();
    assertEquals(files.list(SNAPSHOT_FOLDER), []);
    return;
  } finally {
    counts.rounds += source.rounds;
    counts.cleanings += work.cleanings;
  }
  work.leaveAlone();
  counts.snapshots++;
  assertEquals(verifySnapshot(files, SNAPSHOT_FOLDER).problems, []);
  const [{ partitions: [partition] }] = readManifest(files, SNAPSHOT_FOLDER).topics;
  assertEquals(partition.endOffset, end);
  const records = snapshotRecords(files, partition);
  const found = new Map(records.map((record) => [record.offset, textOf(record)]));
  assertEquals(found.size, records.length);
  check(work.history, partition, found, compacts);
}

for (const compacts of [true, false]) {
  const what = compacts ? "a compacted log" : "a log with retention";
  Deno.test(`snapshot: ${what} at work is taken as it was at some moment`, async () => {
    const counts = { snapshots: 0, refused: 0, rounds: 0, cleanings: 0 };
    await fc.assert(
      fc.asyncProperty(fc.integer(), (seed) => run(seed, compacts, counts)),
      { numRuns: RUNS, seed: 5 },
    );
    console.log(JSON.stringify(counts));
    assert(counts.snapshots > RUNS / 2);
  });
}
