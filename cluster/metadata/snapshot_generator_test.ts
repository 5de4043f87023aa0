import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import {
  listLeftovers,
  listSnapshots,
  readSnapshot,
  snapshotPath,
} from "../../raft/log/snapshot.ts";
import { METADATA_DIRECTORY as DIRECTORY, TestVoter } from "../../raft/testing/test_voter.ts";
import { MetadataLoader } from "./metadata_loader.ts";
import { SnapshotGenerator } from "./snapshot_generator.ts";
import { RandomCluster } from "../testing/random_cluster.ts";
import { idOf } from "../testing/test_controller.ts";

const feature = (featureLevel: number) =>
  metadataRecord("FeatureLevelRecord", 0, { name: "group.version", featureLevel });
const BEGIN = metadataRecord("BeginTransactionRecord", 0, {});
const END = metadataRecord("EndTransactionRecord", 0, {});

/** Limits that never trigger a snapshot. */
const NEVER = { bytesMax: Infinity, intervalMs: 0 };

/** Wraps a clock so that it advances by 1 ms on every monotonic read. */
const ticking = (clock: ManualClock): Clock => ({
  now: () => clock.now(),
  schedule: (delayMs, run) => clock.schedule(delayMs, run),
  monotonic() {
    clock.advance(1);
    return clock.monotonic();
  },
});

/** A single voter connected to a loader and a snapshot generator. */
class TestGenerator {
  readonly voter: TestVoter;
  readonly loader = new MetadataLoader();
  readonly generator: SnapshotGenerator;
  readonly errors: string[] = [];
  /** Callbacks deferred to later event loop iterations. */
  readonly deferred: (() => void)[] = [];

  private constructor(files: MemoryFiles, limits: { bytesMax: number; intervalMs: number }) {
    this.voter = new TestVoter(files);
    this.generator = new SnapshotGenerator({
      raft: this.voter.node,
      clock: this.voter.clock,
      scheduler: new Scheduler(ticking(this.voter.clock), (run) => void this.deferred.push(run)),
      logger: { ...silentLog, error: (message) => void this.errors.push(message) },
      ...limits,
    });
    this.loader.onImage((image, _changes, _before, origin) =>
      this.generator.handleImage(image, origin)
    );
    this.voter.node.addListener(this.loader);
  }

  static async started(
    limits: { bytesMax: number; intervalMs: number },
    files = new MemoryFiles(),
  ): Promise<TestGenerator> {
    const test = new TestGenerator(files, limits);
    await test.voter.node.start();
    await test.settle();
    return test;
  }

  async commit(...records: MetadataRecord[]): Promise<void> {
    await this.voter.node.append(records.map(encodeMetadataRecord)).committed;
    await this.settle();
  }

  /** Runs deferred callbacks until none remain, and returns how many ran. */
  async settle(): Promise<number> {
    let iterations = 0;
    for (let idle = 0; idle < 20; idle++) {
      this.voter.clock.advance(0);
      const run = this.deferred.shift();
      if (run !== undefined) {
        iterations++;
        idle = 0;
        run();
      }
      await Promise.resolve();
    }
    return iterations;
  }

  get files(): MemoryFiles {
    return this.voter.files;
  }

  /** The end offsets of all snapshots. */
  get ends(): number[] {
    return listSnapshots(this.files, DIRECTORY).map(({ endOffset }) => endOffset);
  }

  records(endOffset: number): MetadataRecord[] {
    const [id] = listSnapshots(this.files, DIRECTORY).filter((id) => id.endOffset === endOffset);
    return readSnapshot(this.files, snapshotPath(DIRECTORY, id)).values.map(decodeMetadataRecord);
  }

  async close(): Promise<void> {
    const closed = this.generator.close();
    await this.settle();
    await closed;
    this.voter.node.abandon();
  }
}

Deno.test("SnapshotGenerator: writes a snapshot at the byte limit, named by its end offset", async () => {
  const test = await TestGenerator.started({ ...NEVER, bytesMax: 150 });
  await test.commit(feature(1));
  assertEquals(test.ends, []);
  await test.commit(feature(2));
  // Offset 0 is the leader change record.
  assertEquals(test.ends, [3]);
  assertEquals(test.records(3).map(({ data }) => (data as { featureLevel: number }).featureLevel), [
    2,
  ]);
  await test.commit(feature(3));
  assertEquals(test.ends, [3]);
  await test.commit(feature(4));
  assertEquals(test.ends, [3, 5]);
  await test.close();
});

Deno.test("SnapshotGenerator: writes a snapshot after the interval if there are new records", async () => {
  const test = await TestGenerator.started({ ...NEVER, intervalMs: 1000 });
  test.voter.clock.advance(10_000);
  await test.settle();
  assertEquals(test.ends, []);
  await test.commit(feature(1));
  assertEquals(test.ends, [2]);
  await test.commit(feature(2));
  test.voter.clock.advance(999);
  await test.settle();
  assertEquals(test.ends, [2]);
  test.voter.clock.advance(1);
  await test.settle();
  assertEquals(test.ends, [2, 3]);
  test.voter.clock.advance(10_000);
  await test.settle();
  assertEquals(test.ends, [2, 3]);
  await test.close();
});

Deno.test("SnapshotGenerator: an interval of 0 disables time-based snapshots", async () => {
  const test = await TestGenerator.started(NEVER);
  await test.commit(feature(1));
  test.voter.clock.advance(1e9);
  await test.settle();
  assertEquals(test.ends, []);
  await test.close();
});

Deno.test("SnapshotGenerator: at startup, replayed log bytes count toward the limit but snapshot bytes do not", async () => {
  const limits = { ...NEVER, bytesMax: 300 };
  const first = await TestGenerator.started(limits);
  for (const level of [1, 2, 3]) await first.commit(feature(level));
  assertEquals(first.ends, []);
  await first.close();
  const second = await TestGenerator.started({ ...NEVER, bytesMax: 200 }, first.files);
  assertEquals(second.ends, [4]);
  await second.close();
  const third = await TestGenerator.started(limits, first.files);
  assertEquals(third.ends, [4]);
  await third.close();
});

Deno.test("SnapshotGenerator: writes no snapshot while a transaction is open", async () => {
  const test = await TestGenerator.started({ ...NEVER, bytesMax: 1 });
  await test.commit(feature(1), BEGIN, feature(2));
  await test.commit(feature(3));
  assertEquals(test.ends, []);
  await test.commit(END);
  assertEquals(test.ends, [6]);
  await test.close();
});

Deno.test("SnapshotGenerator: writes a large image incrementally and consistently", async () => {
  const test = await TestGenerator.started({ ...NEVER, bytesMax: 100_000 });
  const topics = (from: number, to: number) =>
    Array.from(
      { length: to - from },
      (_, i) => metadataRecord("TopicRecord", 0, { name: `t${from + i}`, topicId: idOf(from + i) }),
    );
  const { node } = test.voter;
  await node.append(topics(0, 3000).map(encodeMetadataRecord)).committed;
  // Commit more records between iterations.
  let iterations = 0;
  for (let idle = 0; idle < 20; idle++) {
    test.voter.clock.advance(0);
    const run = test.deferred.shift();
    if (run !== undefined) {
      idle = 0;
      run();
      if (iterations++ < 10) {
        const { committed } = node.append(
          topics(3000 + iterations, 3001 + iterations).map(encodeMetadataRecord),
        );
        await committed;
      }
    }
    await Promise.resolve();
  }
  assert(iterations > 10, `${iterations} event loop iterations`);
  const [endOffset, ...more] = test.ends;
  assertEquals(more, []);
  const names = test.records(endOffset).map(({ data }) => (data as { name: string }).name);
  assertEquals(
    names,
    Array.from({ length: endOffset - 1 }, (_, i) => i < 3000 ? `t${i}` : `t${i + 1}`),
  );
  await test.close();
});

Deno.test("SnapshotGenerator: close() discards a snapshot in progress", async () => {
  const test = await TestGenerator.started({ ...NEVER, bytesMax: 100_000 });
  const records = Array.from(
    { length: 3000 },
    (_, i) => metadataRecord("TopicRecord", 0, { name: `t${i}`, topicId: idOf(i) }),
  );
  await test.voter.node.append(records.map(encodeMetadataRecord)).committed;
  test.voter.clock.advance(0);
  for (let i = 0; i < 3; i++) {
    for (let k = 0; k < 20; k++) await Promise.resolve();
    test.deferred.shift()!();
  }
  assertEquals(listLeftovers(test.files, DIRECTORY).length, 1);
  await test.close();
  assertEquals([listLeftovers(test.files, DIRECTORY), test.ends], [[], []]);
});

Deno.test("SnapshotGenerator: logs a disk failure and retries when the next snapshot is due", async () => {
  const test = await TestGenerator.started({ ...NEVER, intervalMs: 1000 });
  test.files.failure = (operation, path) =>
    operation === "sync" && path.endsWith(".part") ? new Error("the disk is full") : null;
  test.voter.clock.advance(1000);
  await test.commit(feature(1));
  assertEquals(test.errors, ["failed to write metadata snapshot"]);
  assertEquals([test.ends, listLeftovers(test.files, DIRECTORY)], [[], []]);
  test.files.failure = () => null;
  test.voter.clock.advance(1000);
  await test.settle();
  assertEquals(test.ends, [2]);
  await test.close();
});

Deno.test("SnapshotGenerator: a restart restores the same image after random changes", async () => {
  for (const seed of seeds(10)) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < 60; i++) cluster.step();
    const test = await TestGenerator.started({ ...NEVER, bytesMax: 3000 });
    const { records } = cluster;
    for (let at = 0; at < records.length; at += 5) {
      const run = records.slice(at, at + 5);
      await test.commit(...(at % 3 === 0 ? [BEGIN, ...run, END] : run));
    }
    const { image } = test.loader;
    assert(test.ends.length > 0, `seed ${seed}: no snapshot`);
    await test.close();
    const again = await TestGenerator.started(NEVER, test.files);
    assertEquals(again.loader.image, image, `seed ${seed}`);
    await again.close();
  }
});
