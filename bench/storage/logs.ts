/** Appending to a log and reading from it, beside the same bytes written to and read from a file. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { TAIL_BYTES_MAX } from "../../storage/manager/log_manager.ts";
import { TailCache } from "../../storage/segment/tail_cache.ts";
import { makeBatch } from "../micro/records.ts";
import { type Measure, megabytes } from "./measure.ts";
import { appendBatch, openLog } from "./open_log.ts";
import {
  dropFromCache,
  rawAppend,
  rawCopy,
  rawRead,
  rawReadsAt,
  rawSyncs,
  rawWriteAndSync,
} from "./raw.ts";

const RECORD_BYTES = 1000;
const MIB = 1 << 20;

/** By the name of a batch's size: its records, and how many bytes are written in a round. */
const APPENDS: readonly (readonly [name: string, records: number, total: number])[] = [
  ["1 KiB", 1, 64 * MIB],
  ["16 KiB", 16, 128 * MIB],
  ["1 MiB", 1030, 256 * MIB],
];

const SYNCS = 100;
const RECORDS_PER_BATCH = 16;
/** How much lies in the log that is read from its file, and in that which memory holds. */
const FILE_BYTES = 256 * MIB;
const TAIL_BYTES = 16 * MIB;
/** How often the latter is read in a round. */
const TAIL_READS = 64;
const READ_BYTES = MIB;
const LOOKUPS = 20_000;
/** What a look-up reads of a log at most, to find a batch by its header. */
const LOOKUP_BYTES = 8 * 1024;
/** Leads from one offset or position to another one far away. */
const STEP = 786_433;

function appendMeasure(
  folder: string,
  [name, records, total]: (typeof APPENDS)[number],
): Measure {
  const batch = makeBatch(RECORD_BYTES, records);
  // As in a broker that has run for a while, its memory is in use already.
  const tail = new TailCache(TAIL_BYTES_MAX);
  return {
    figure: { name: `append and flush, batches of ${name}`, unit: "MB/s" },
    run() {
      const log = openLog(folder, "append", tail);
      const begin = performance.now();
      while (log.size < total) appendBatch(log, batch);
      const seconds = (performance.now() - begin) / 1000;
      log.abandon();
      systemFiles.remove(joinPath(folder, "append-0"));
      return {
        takhin: megabytes(total, seconds),
        raw: megabytes(total, rawAppend(folder, batch, total)),
      };
    },
  };
}

/** A batch is on the device before the next one comes. */
function syncMeasure(folder: string): Measure {
  const batch = makeBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  return {
    figure: { name: "append and sync, batches of 16 KiB", unit: "1/s", digits: 0 },
    async run() {
      const log = openLog(folder, "sync", new TailCache(TAIL_BYTES_MAX));
      const begin = performance.now();
      for (let i = 0; i < SYNCS; i++) {
        appendBatch(log, batch);
        await log.sync();
      }
      const seconds = (performance.now() - begin) / 1000;
      log.abandon();
      systemFiles.remove(joinPath(folder, "sync-0"));
      return { takhin: SYNCS / seconds, raw: SYNCS / await rawSyncs(folder, batch, SYNCS) };
    },
  };
}

function deviceMeasure(folder: string): Measure {
  return {
    figure: { name: "disk alone: write of 256 MiB and one sync", unit: "MB/s" },
    async run() {
      const bytes = new Uint8Array(MIB).fill(97);
      const seconds = await rawWriteAndSync(folder, bytes, FILE_BYTES);
      return { takhin: null, raw: megabytes(FILE_BYTES, seconds) };
    },
  };
}

function fill(log: PartitionLog, bytes: number): void {
  const batch = makeBatch(RECORD_BYTES, RECORDS_PER_BATCH);
  while (log.size < bytes) appendBatch(log, batch);
}

/** Reads a whole log in order, as a consumer does. Returns seconds. */
function readAll(log: PartitionLog, target: Uint8Array): number {
  const recordsPerByte = log.logEndOffset / log.size;
  const begin = performance.now();
  for (let offset = 0; offset < log.logEndOffset;) {
    const slice = log.read(offset, READ_BYTES, log.logEndOffset, true)!;
    slice.copyTo(target, 0);
    // Of the last batch there may be a part only: it is read again.
    const batches = Math.floor(slice.byteLength * recordsPerByte / RECORDS_PER_BATCH);
    offset += batches * RECORDS_PER_BATCH;
  }
  return (performance.now() - begin) / 1000;
}

function tailMeasure(folder: string): Measure {
  const log = openLog(folder, "tail", new TailCache(TAIL_BYTES_MAX));
  fill(log, TAIL_BYTES);
  const target = new Uint8Array(READ_BYTES);
  const memory = new Uint8Array(TAIL_BYTES).fill(97);
  return {
    figure: { name: "read from the tail, beside a copy in memory", unit: "MB/s", digits: 0 },
    run() {
      let takhin = 0;
      let raw = 0;
      for (let i = 0; i < TAIL_READS; i++) {
        takhin += readAll(log, target);
        raw += rawCopy(memory, target);
      }
      const total = TAIL_READS * TAIL_BYTES;
      return { takhin: megabytes(total, takhin), raw: megabytes(total, raw) };
    },
    close: () => log.abandon(),
  };
}

/** Reading from a file in the page cache and on the device, and looking offsets up in it. */
async function fileMeasures(folder: string): Promise<Measure[]> {
  const log = openLog(folder, "file", new TailCache(MIB));
  fill(log, FILE_BYTES);
  await log.sync(); // What is not on the device cannot be dropped from the page cache.
  const path = joinPath(joinPath(folder, "file-0"), `${"0".repeat(20)}.log`);
  const target = new Uint8Array(READ_BYTES);
  const cached: Measure = {
    figure: { name: "read from the file, in the page cache", unit: "MB/s", digits: 0 },
    run: () => ({
      takhin: megabytes(log.size, readAll(log, target)),
      raw: megabytes(log.size, rawRead(path, target)),
    }),
  };
  const readCold = async (read: () => number) => {
    await dropFromCache(path);
    return megabytes(log.size, read());
  };
  // They begin in turn: what lies below the machine's own cache may have one, too.
  let takhinFirst = true;
  const cold: Measure = {
    figure: { name: "read from the file, not in the page cache", unit: "MB/s", digits: 0 },
    async run() {
      takhinFirst = !takhinFirst;
      const early = takhinFirst ? await readCold(() => readAll(log, target)) : null;
      const raw = await readCold(() => rawRead(path, target));
      return { takhin: early ?? await readCold(() => readAll(log, target)), raw };
    },
  };
  const lookup: Measure = {
    figure: {
      name: "offset looked up in a log, beside a read of 8 KiB",
      unit: "1/s",
      digits: 0,
    },
    run() {
      const end = log.logEndOffset;
      let offset = 0;
      const begin = performance.now();
      for (let i = 0; i < LOOKUPS; i++) {
        offset = (offset + STEP) % end;
        log.read(offset, 1, end, true);
      }
      const seconds = (performance.now() - begin) / 1000;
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

/** Logs lie below `folder`. */
export async function logMeasures(folder: string): Promise<Measure[]> {
  return [
    deviceMeasure(folder),
    ...APPENDS.map((each) => appendMeasure(folder, each)),
    syncMeasure(folder),
    tailMeasure(folder),
    ...await fileMeasures(folder),
  ];
}
