/** Tests requested fsyncs of many logs, which share a sync of their file system. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogConfig } from "../log/log_config.ts";
import { batchOfSize } from "../testing/batches.ts";
import { stallDisk } from "../testing/disk_hooks.ts";
import { settle } from "../testing/settle.ts";
import { TestManager } from "../testing/test_manager.ts";
import { BACKGROUND_SYNCS_MAX } from "./log_syncer.ts";
import { SHARED_LOGS_MIN } from "./shared_sync.ts";

const WIDE = 3 * SHARED_LOGS_MIN;

/** Open logs that count the syncs of the file system and of their own files. */
class Logs {
  readonly test = new TestManager();
  readonly all: PartitionLog[];
  syncs = { shared: 0, separate: 0 };
  failsSharedSync = false;

  private constructor(count: number, config: Partial<LogConfig>) {
    this.all = Array.from({ length: count }, (_, i) => this.test.open("t", i, config));
  }

  static async open(count: number, config: Partial<LogConfig> = {}): Promise<Logs> {
    const logs = new Logs(count, config);
    await logs.test.manager.start();
    const { files } = logs.test;
    const syncDisk = files.syncDisk.bind(files);
    files.syncDisk = (path) => {
      logs.syncs.shared++;
      return logs.failsSharedSync
        ? Promise.reject(new FileSystemError("EIO", path))
        : syncDisk(path);
    };
    files.failure = (operation, path) => {
      if (operation === "sync" && path.endsWith(".log")) logs.syncs.separate++;
      return null;
    };
    return logs;
  }

  /** Appends a record with acks=all to each of the logs. */
  append(logs: readonly PartitionLog[] = this.all): void {
    for (const log of logs) {
      log.appendAsLeader(batchOfSize(100), 0, "client");
      log.requestSync();
    }
    this.test.endIteration();
  }

  /** Runs until no fsync is left, and returns how many of each kind there were. */
  async finish(): Promise<Logs["syncs"]> {
    for (let i = 0; this.all.some((log) => log.isSyncRequested); i++) {
      assert(i < 100, "an fsync never completes");
      await this.step();
    }
    const { syncs } = this;
    this.syncs = { shared: 0, separate: 0 };
    return syncs;
  }

  async step(): Promise<void> {
    await settle();
    this.test.endIteration();
    this.test.clock.advance(1);
  }

  /** Asserts that a power failure keeps every record that is reported as fsynced. */
  assertDurable(): void {
    const disk = this.test.files.withSyncedNames();
    for (const log of this.all.filter(({ syncedOffset }) => syncedOffset > 0)) {
      const files = disk.list(log.directory).filter(({ name }) => name.endsWith(".log"));
      const sizes = files.map(({ name }) => disk.status(`${log.directory}/${name}`)!.size);
      assert(sizes.reduce((sum, size) => sum + size) >= log.syncedOffset * 100, log.name);
      assert(disk.status(`${log.directory}/partition.metadata`)!.size > 0, log.name);
    }
  }
}

Deno.test("shared sync: many logs need one sync, and a few are fsynced separately", async () => {
  const logs = await Logs.open(WIDE);
  logs.append(logs.all.slice(0, SHARED_LOGS_MIN - 1));
  assertEquals(await logs.finish(), { shared: 0, separate: SHARED_LOGS_MIN - 1 });
  logs.append();
  assertEquals(await logs.finish(), { shared: 1, separate: 0 });
  logs.assertDurable();
});

Deno.test("shared sync: records that are appended during one wait for the next", async () => {
  const logs = await Logs.open(WIDE);
  const resume = stallDisk(logs.test.files);
  logs.append();
  await logs.step();
  for (let i = 0; i < 5; i++) logs.append();
  await logs.step();
  assert(logs.all.every(({ syncedOffset }) => syncedOffset === 0));
  resume();
  assertEquals(await logs.finish(), { shared: 2, separate: 0 });
});

Deno.test("shared sync: it is not used if other processes have much to write, or with preallocation", async () => {
  for (const preallocate of [false, true]) {
    const logs = await Logs.open(WIDE, { preallocate, segmentBytes: 4096 });
    if (!preallocate) logs.test.files.machineDirtyBytes = 2 ** 30;
    logs.append();
    assertEquals(await logs.finish(), { shared: 0, separate: WIDE });
  }
});

Deno.test("shared sync: after an error, every log is fsynced separately from then on", async () => {
  const logs = await Logs.open(WIDE);
  logs.failsSharedSync = true;
  logs.append();
  assertEquals(await logs.finish(), { shared: 1, separate: WIDE });
  logs.failsSharedSync = false;
  logs.append();
  assertEquals(await logs.finish(), { shared: 0, separate: WIDE });
  assert(logs.all.every(({ isOffline }) => !isOffline));
});

Deno.test("shared sync: under random appends, rolls and stalls, reported records are durable", async () => {
  for (const seed of seeds(3)) {
    const random = new SeededRandom(seed);
    const logs = await Logs.open(WIDE, { segmentBytes: 1000 });
    let resume = () => {};
    for (let step = 0; step < 40; step++) {
      const share = random.fraction();
      logs.append(logs.all.filter(() => random.fraction() < share));
      if (random.fraction() < 0.5) {
        resume();
        if (random.fraction() < 0.5) resume = stallDisk(logs.test.files);
      }
      await logs.step();
      logs.assertDurable();
    }
    resume();
    assert((await logs.finish()).shared > 0, `seed ${seed} shared no sync`);
    logs.assertDurable();
  }
});

Deno.test("background fsyncs: only a few run at a time, and they cover every log", async () => {
  const logs = await Logs.open(WIDE);
  const resume = stallDisk(logs.test.files);
  for (const log of logs.all) {
    log.appendAsLeader(batchOfSize(100), 0, "client");
    logs.test.manager.syncInBackground(log);
  }
  await logs.step();
  assertEquals(logs.syncs.separate, BACKGROUND_SYNCS_MAX);
  resume();
  for (let i = 0; i < WIDE; i++) await logs.step();
  assert(logs.all.every(({ durableOffset }) => durableOffset === 1));
});
