/** Benchmarks a partition log on a real disk: appends, and reads from memory and from the file. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { TAIL_BYTES_MAX } from "../../storage/manager/log_manager.ts";
import { OffsetIndex } from "../../storage/segment/offset_index.ts";
import { TailCache } from "../../storage/segment/tail_cache.ts";
import { appendBatch, openLog } from "../storage/open_log.ts";
import { createBatch } from "./records.ts";
import type { MicroCase, MicroGroup } from "./runner.ts";

/** The size of each log in the read benchmarks. */
const READ_LOG_BYTES = 16 << 20;

const RECORD_BYTES = 1000;

function appendCase(directory: string, name: string, recordCount: number): MicroCase {
  const batch = createBatch(RECORD_BYTES, recordCount);
  const topic = `append-${recordCount}`;
  // Reused across rounds, so that its memory is already allocated, as in a long-running broker.
  const tail = new TailCache(TAIL_BYTES_MAX);
  let log: PartitionLog | null = null;
  return {
    name: `${name} batch`,
    bytes: batch.length,
    // Each round starts with an empty log, so that the disk does not fill up.
    before() {
      log?.abandon();
      systemFiles.remove(joinPath(directory, `${topic}-0`));
      log = openLog(directory, topic, tail);
    },
    run: () => appendBatch(log!, batch),
  };
}

function appendGroup(directory: string): MicroGroup {
  return {
    name: "log append with flush",
    cases: [
      appendCase(directory, "1 KiB", 1),
      appendCase(directory, "16 KiB", 16),
      appendCase(directory, "1 MiB", 1030),
    ],
  };
}

const READ_BYTES = 1 << 20;

function readGroup(directory: string): MicroGroup {
  const target = new Uint8Array(READ_BYTES);
  const batch = createBatch(RECORD_BYTES, 16);
  const logs: PartitionLog[] = [];
  const readCase = (name: string, tailBytes: number): MicroCase => {
    const log = openLog(directory, `read-${logs.length}`, new TailCache(tailBytes));
    logs.push(log);
    while (log.size < READ_LOG_BYTES) appendBatch(log, batch);
    const end = log.logEndOffset;
    const span = Math.ceil(READ_BYTES / batch.length) * 16;
    let offset = 0;
    const run = () => {
      offset = (offset + 16 * 7) % (end - span);
      return log.read(offset, READ_BYTES, end, true)!.copyTo(target, 0);
    };
    return { name, bytes: READ_BYTES, run };
  };
  const cases = [
    readCase("from the tail cache", TAIL_BYTES_MAX),
    readCase("from the file (page cache)", 1 << 20),
  ];
  const close = () => logs.forEach((log) => log.abandon());
  return { name: "log read of 1 MiB", cases, close };
}

/** The number of entries for a full 1 GiB segment of 16 KiB batches. */
const INDEX_ENTRIES = 65_536;
const RECORDS_PER_ENTRY = 16;
const BYTES_PER_ENTRY = 16_384;

function indexGroup(directory: string): MicroGroup {
  const index = new OffsetIndex(systemFiles, joinPath(directory, "lookup.index"), 0, 10 << 20);
  index.reset();
  for (let i = 1; i <= INDEX_ENTRIES; i++) {
    index.append(i * RECORDS_PER_ENTRY, i * BYTES_PER_ENTRY);
  }
  let offset = 0;
  const run = () => {
    offset = (offset + 786_433) % (INDEX_ENTRIES * RECORDS_PER_ENTRY);
    return index.lookup(offset).position;
  };
  return {
    name: `offset index of ${INDEX_ENTRIES} entries`,
    cases: [{ name: "lookup", bytes: 0, run }],
  };
}

/** Creates the logs in `directory`. */
export function logGroups(directory: string): MicroGroup[] {
  return [appendGroup(directory), readGroup(directory), indexGroup(directory)];
}
