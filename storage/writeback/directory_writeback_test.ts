import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { settle } from "../testing/settle.ts";
import { DirectoryWriteback, IDLE_ROUND_MS, type WritebackFile } from "./directory_writeback.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** A disk that writes one range at a time, at a fixed rate on a manual clock. */
class Disk {
  readonly clock = new ManualClock();
  readonly failures: Error[] = [];
  readonly writes: { file: File; position: number; length: number }[] = [];
  readonly writeback: DirectoryWriteback;
  error: Error | null = null;
  writesWholeFiles = false;
  private busyUntilMs = 0;

  constructor(public mibPerSecond: number, memoryBytesMax = 4096 * MIB, backlogMs = 2000) {
    this.writeback = new DirectoryWriteback({
      clock: this.clock,
      backlogMs,
      memoryBytesMax: () => memoryBytesMax,
      callsMax: 4,
      onFailure: (error) => void this.failures.push(error),
    });
  }

  async write(file: File, position: number, length: number): Promise<boolean> {
    if (this.error !== null) throw this.error;
    this.writes.push({ file, position, length });
    const nowMs = this.clock.monotonic();
    const bytes = this.writesWholeFiles ? file.size - position : length;
    this.busyUntilMs = Math.max(nowMs, this.busyUntilMs) + bytes / MIB / this.mibPerSecond * 1000;
    await new Promise<void>((resolve) => this.clock.schedule(this.busyUntilMs - nowMs, resolve));
    return this.writesWholeFiles;
  }

  /** Lets time pass, and calls `tick` every 10 ms. */
  async run(ms: number, tick = () => {}): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += IDLE_ROUND_MS) {
      tick();
      await settle();
      this.clock.advance(IDLE_ROUND_MS);
    }
    await settle();
  }
}

class File implements WritebackFile {
  size = 0;
  isWaiting = false;

  constructor(private readonly disk: Disk) {}

  append(bytes: number): void {
    this.disk.writeback.recordWrite(this, this.size, this.size += bytes);
  }

  /** Appends as a bulk writer does, unless it is waiting for its turn. */
  produce(bytes: number): void {
    const { writeback } = this.disk;
    if (this.isWaiting) return;
    this.isWaiting = writeback.isCongested;
    this.append(bytes);
    if (this.isWaiting) writeback.waitForCapacity(bytes, () => this.isWaiting = false);
  }

  writeBack(position: number, length: number, waits: boolean): Promise<boolean> {
    return waits ? this.disk.write(this, position, length) : Promise.resolve(false);
  }
}

const filesOn = (disk: Disk, length: number) => Array.from({ length }, () => new File(disk));

function assertBetween(actual: number, min: number, max: number): void {
  assert(actual >= min && actual <= max, `${actual} is not between ${min} and ${max}`);
}

Deno.test("writeback: writers share a slow disk equally, and the backlog stays bounded", async () => {
  const disk = new Disk(40);
  const files = filesOn(disk, 8);
  const produce = () => files.forEach((file) => file.produce(MIB));
  await disk.run(4000, produce);
  const before = files.map(({ size }) => size);
  await disk.run(4000, produce);
  for (const [i, { size }] of files.entries()) assertBetween((size - before[i]) / MIB, 15, 21);
  assertBetween(disk.writeback.dirtyBytes / MIB, 40, 100);
  assert(disk.writes.every(({ length }) => length >= MIB / 2 && length <= 4 * MIB));
});

Deno.test("writeback: a burst on a fast disk never waits", async () => {
  const disk = new Disk(1000);
  const file = new File(disk);
  await disk.run(2000, () => file.produce(8 * MIB));
  assertEquals(file.size, 200 * 8 * MIB);
});

Deno.test("writeback: a long backlog absorbs a burst, which is written back from its start", async () => {
  const disk = new Disk(125, 4096 * MIB, 15_000);
  const file = new File(disk);
  await disk.run(2000, () => file.produce(8 * MIB));
  assertEquals(file.size, 200 * 8 * MIB);
  await disk.run(18_000);
  assertBetween(disk.writeback.dirtyBytes / MIB, 0, 130);
});

Deno.test("writeback: a system that writes whole files gets a shorter backlog", async () => {
  const disk = new Disk(40, 4096 * MIB, 15_000);
  disk.writesWholeFiles = true;
  const file = new File(disk);
  await disk.run(8000, () => {
    file.produce(10 * MIB);
    assertBetween(disk.writeback.dirtyBytes / MIB, 0, 150);
  });
});

Deno.test("writeback: a disk whose first writes are fast does not get a large backlog", async () => {
  const disk = new Disk(4000);
  const file = new File(disk);
  await disk.run(1500, () => {
    if (disk.writes.length > 1) disk.mibPerSecond = 40;
    file.produce(8 * MIB);
  });
  assertBetween(disk.writeback.dirtyBytes / MIB, 80, 160);
});

Deno.test("writeback: writers keep about half of the rate after a disk slows down", async () => {
  const disk = new Disk(1000);
  const file = new File(disk);
  await disk.run(2000, () => file.produce(8 * MIB));
  disk.mibPerSecond = 100;
  await disk.run(3000, () => file.produce(8 * MIB));
  const { size } = file;
  const { dirtyBytes } = disk.writeback;
  await disk.run(2000, () => file.produce(8 * MIB));
  assertBetween((file.size - size) / MIB, 70, 130);
  assert(disk.writeback.dirtyBytes < dirtyBytes);
});

Deno.test("writeback: thousands of small ranges are left to the kernel while memory suffices", async () => {
  const disk = new Disk(40);
  for (const file of filesOn(disk, 5000)) file.append(100 * KIB);
  await disk.run(100);
  assertEquals([disk.writes.length, disk.writeback.isCongested], [0, false]);
});

Deno.test("writeback: the memory limit covers small ranges, but not a partial last page", async () => {
  const disk = new Disk(1000, 8 * MIB);
  for (const file of filesOn(disk, 600)) file.append(16 * KIB + 4000);
  assert(disk.writeback.isCongested);
  await disk.run(5000);
  assertBetween(disk.writeback.dirtyBytes, 2 * MIB, 4 * MIB);
  assert(disk.writes.every(({ position, length }) => position === 0 && length === 16 * KIB));
});

Deno.test("writeback: an fsync starts once most of its file is written back", async () => {
  const disk = new Disk(40);
  const file = new File(disk);
  file.append(20 * MIB);
  let dirtyAtSync = -1;
  const synced = disk.writeback.sync(file, () => {
    dirtyAtSync = disk.writeback.dirtyBytes;
    return Promise.resolve();
  });
  await disk.run(1000);
  await synced;
  assertBetween(dirtyAtSync, 0, 2 * MIB);
  assertEquals(disk.writeback.dirtyBytes, 0);
});

Deno.test("writeback: a write in flight does not cover bytes appended after a truncation", async () => {
  const disk = new Disk(40, 8 * MIB);
  const file = new File(disk);
  file.append(6 * MIB);
  await settle();
  assertEquals(disk.writes.length, 1);
  disk.writeback.recordTruncation(file, file.size = MIB);
  file.append(2 * MIB);
  await disk.run(200);
  assertEquals(disk.writeback.dirtyBytes, 3 * MIB);
});

Deno.test("writeback: a system that writes whole files cleans the file in one round", async () => {
  const disk = new Disk(40, 8 * MIB);
  disk.writesWholeFiles = true;
  new File(disk).append(50 * MIB);
  await disk.run(1500);
  assertEquals([disk.writes.length, disk.writeback.dirtyBytes], [1, 0]);
});

Deno.test("writeback: EMFILE is retried, and an I/O error is reported and releases the waiters", async () => {
  const disk = new Disk(40, 8 * MIB);
  const file = new File(disk);
  disk.error = new FileSystemError("EMFILE", "a");
  await disk.run(100, () => file.produce(4 * MIB));
  assertEquals([disk.failures, file.isWaiting], [[], true]);
  disk.error = new FileSystemError("EIO", "a");
  await disk.run(100);
  assertEquals([disk.failures, file.isWaiting], [[disk.error], false]);
});
