/** Measures log appends and reads, with plain file I/O of the same bytes as the baseline. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { TAIL_BYTES_MAX } from "../../storage/manager/log_manager.ts";
import { TailCache } from "../../storage/segment/tail_cache.ts";
import { createBatch } from "../micro/records.ts";
import { dropFromCache } from "../page_cache.ts";
import { type Measurement, megabytesPerSecond } from "./measure.ts";
import { appendBatch, openLog } from "./open_log.ts";
import { rawAppend, rawCopy, rawRead, rawReadsAt, rawSyncs, rawWriteAndSync } from "./raw.ts";

const RECORD_BYTES = 1000;
const MIB = 1 << 20;

/** For each batch size: its label, the records per batch, and the bytes written per round. */
const APPENDS: readonly (readonly [name: string, records: number, total: number])[] = [
  ["1 KiB", 1, 64 * MIB],
  ["16 KiB", 16, 128 * MIB],
  ["1 MiB", 1030, 256 * MIB],
];

const SYNCS = 100;
const RECORDS_PER_BATCH = 16;
/** The sizes of the logs that are read from the file and from the tail cache. */
const FILE_BYTES = 256 * MIB;
const TAIL_BYTES = 16 * MIB;
/** The number of passes over the tail per round. */
const TAIL_READS = 64;
const READ_BYTES = MIB;
const LOOKUPS = 20_000;
/** The maximum number of bytes that a lookup reads to find a batch header. */
const LOOKUP_BYTES = 8 * 1024;
/** A large stride, so that consecutive offsets or positions are far apart. */
const STEP = 786_433;

function appendMeasurement(
  directory: string,
  [name, records, total]: (typeof APPENDS)[number],
): Measurement {
  const batch = createBatch(RECORD_BYTES, records);
  // Reused across rounds, so that its memory is already allocated, as in a long-running broker.
  const tail = new TailCache(TAIL_BYTES_MAX);
  return {
    figure: { name: `append and flush, batches of ${name}`, unit: "MB/s" },
    run() {
      const log = openLog(directory, "append", tail);
      const startMs = performance.now();
      while (log.size < total) appendBatch(log, batch);
      const seconds = (performance.now() - startMs) / 1000;
      log.abandon();
      systemFiles.remove(joinPath(directory, "append-0"));
      return {
        takhin: megabytesPerSecond(total, seconds),
        raw: megabytesPerSecond(total, rawAppend(directory, batch, total)),
      };
    },
  };
}

/** Fsyncs each batch before appending the next. */
function syncMeasurement(directory: string): Measurement {
  const batch = createBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  return {
    figure: { name: "append and fsync, batches of 16 KiB", unit: "1/s", digits: 0 },
    async run() {
      const log = openLog(directory, "sync", new TailCache(TAIL_BYTES_MAX));
      const startMs = performance.now();
      for (let i = 0; i < SYNCS; i++) {
        appendBatch(log, batch);
        await log.sync();
      }
      const seconds = (performance.now() - startMs) / 1000;
      log.abandon();
      systemFiles.remove(joinPath(directory, "sync-0"));
      return { takhin: SYNCS / seconds, raw: SYNCS / await rawSyncs(directory, batch, SYNCS) };
    },
  };
}

function diskMeasurement(directory: string): Measurement {
  return {
    figure: { name: "raw disk: 256 MiB write and one fsync", unit: "MB/s" },
    async run() {
      const bytes = new Uint8Array(MIB).fill(97);
      const seconds = await rawWriteAndSync(directory, bytes, FILE_BYTES);
      return { takhin: null, raw: megabytesPerSecond(FILE_BYTES, seconds) };
    },
  };
}

function fill(log: PartitionLog, bytes: number): void {
  const batch = createBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  while (log.size < bytes) appendBatch(log, batch);
}

/** Reads the whole log sequentially, as a consumer does. Returns the elapsed seconds. */
function readAll(log: PartitionLog, target: Uint8Array): number {
  const recordsPerByte = log.logEndOffset / log.size;
  const startMs = performance.now();
  for (let offset = 0; offset < log.logEndOffset;) {
    const slice = log.read(offset, READ_BYTES, log.logEndOffset, true)!;
    slice.copyTo(target, 0);
    // The last batch may be partial, so the next read starts with it.
    const batches = Math.floor(slice.byteLength * recordsPerByte / RECORDS_PER_BATCH);
    offset += batches * RECORDS_PER_BATCH;
  }
  return (performance.now() - startMs) / 1000;
}

function tailMeasurement(directory: string): Measurement {
  const log = openLog(directory, "tail", new TailCache(TAIL_BYTES_MAX));
  fill(log, TAIL_BYTES);
  const target = new Uint8Array(READ_BYTES);
  const memory = new Uint8Array(TAIL_BYTES).fill(97);
  return {
    figure: { name: "read from the tail cache, vs. a memory copy", unit: "MB/s", digits: 0 },
    run() {
      let takhin = 0;
      let raw = 0;
      for (let i = 0; i < TAIL_READS; i++) {
        takhin += readAll(log, target);
        raw += rawCopy(memory, target);
      }
      const total = TAIL_READS * TAIL_BYTES;
      return { takhin: megabytesPerSecond(total, takhin), raw: megabytesPerSecond(total, raw) };
    },
    close: () => log.abandon(),
  };
}

/** Measures file reads with a warm and a cold page cache, and offset lookups. */
async function fileMeasurements(directory: string): Promise<Measurement[]> {
  const log = openLog(directory, "file", new TailCache(MIB));
  fill(log, FILE_BYTES);
  await log.sync(); // Dirty pages cannot be dropped from the page cache.
  const path = joinPath(joinPath(directory, "file-0"), `${"0".repeat(20)}.log`);
  const target = new Uint8Array(READ_BYTES);
  const cached: Measurement = {
    figure: { name: "read from the file, in the page cache", unit: "MB/s", digits: 0 },
    run: () => ({
      takhin: megabytesPerSecond(log.size, readAll(log, target)),
      raw: megabytesPerSecond(log.size, rawRead(path, target)),
    }),
  };
  const readCold = async (read: () => number) => {
    await dropFromCache(path);
    return megabytesPerSecond(log.size, read());
  };
  // Alternate the order, because the disk or the hypervisor may also have a cache.
  let takhinFirst = true;
  const cold: Measurement = {
    figure: { name: "read from the file, not in the page cache", unit: "MB/s", digits: 0 },
    async run() {
      takhinFirst = !takhinFirst;
      const early = takhinFirst ? await readCold(() => readAll(log, target)) : null;
      const raw = await readCold(() => rawRead(path, target));
      return { takhin: early ?? await readCold(() => readAll(log, target)), raw };
    },
  };
  const lookup: Measurement = {
    figure: {
      name: "offset lookup in a log, vs. an 8 KiB read",
      unit: "1/s",
      digits: 0,
    },
    run() {
      const end = log.logEndOffset;
      let offset = 0;
      const startMs = performance.now();
      for (let i = 0; i < LOOKUPS; i++) {
        offset = (offset + STEP) % end;
        log.read(offset, 1, end, true);
      }
      const seconds = (performance.now() - startMs) / 1000;
      const block = target.subarray(0, LOOKUP_BYTES);
      return {
        takhin: LOOKUPS / seconds,
        raw: LOOKUPS / rawReadsAt(path, block, STEP, LOOKUPS),
      };
    },
    close: () => log.abandon(),
  };
  return [cached, cold, lookup];
}

/** Creates the logs in `directory`. */
export async function logMeasurements(directory: string): Promise<Measurement[]> {
  return [
    diskMeasurement(directory),
    ...APPENDS.map((each) => appendMeasurement(directory, each)),
    syncMeasurement(directory),
    tailMeasurement(directory),
    ...await fileMeasurements(directory),
  ];
}
