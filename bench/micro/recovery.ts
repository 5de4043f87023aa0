/** Recovering a log on a real disk, beside what its parts can do at most: reading, and the checksum. */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { DEFAULT_LOG_CONFIG } from "../../storage/log/log_config.ts";
import { recoverLog } from "../../storage/recovery/recover_log.ts";
import type { RecoveryJob } from "../../storage/recovery/recovery.ts";
import { segmentPaths } from "../../storage/segment/file_names.ts";
import { makeBatch } from "./records.ts";
import type { MicroCase, MicroGroup } from "./runner.ts";

const LOG_BYTES = 32 << 20;
const RECORD_BYTES = 1000;
const READ_AT_ONCE = 1 << 20;

/** Makes a partition's folder with one segment of batches. Returns what recovers it. */
function makeLog(folder: string, topic: string, batch: BatchView): RecoveryJob {
  const directory = joinPath(folder, `${topic}-0`);
  systemFiles.makeDirectory(directory);
  const [log, index, timeIndex] = segmentPaths(directory, 0);
  const bytes = new Uint8Array(Math.floor(LOG_BYTES / batch.size) * batch.size);
  let nextOffset = 0;
  for (let at = 0; at < bytes.length; at += batch.size) {
    batch.baseOffset = nextOffset;
    nextOffset = batch.nextOffset;
    bytes.set(batch.bytes, at);
  }
  for (const [path, content] of [[log, bytes], [index, null], [timeIndex, null]] as const) {
    systemFiles.writeFileAtomic(path, content ?? new Uint8Array(0), false);
  }
  return {
    partition: { topic, partition: 0 },
    directory,
    baseOffsets: [0],
    scanned: [0],
    bytes: bytes.length,
    recoveryPoint: 0,
    logStartOffset: 0,
    hasCopies: false,
    indexIntervalBytes: DEFAULT_LOG_CONFIG.indexIntervalBytes,
    segmentIndexBytes: DEFAULT_LOG_CONFIG.segmentIndexBytes,
    producerIdExpirationMs: DEFAULT_LOG_CONFIG.producerIdExpirationMs,
    nowMs: 0,
  };
}

function recovering(name: string, job: RecoveryJob): MicroCase {
  const snapshot = /\.snapshot$/;
  return {
    name,
    bytes: job.bytes,
    run() {
      // The snapshot that the last run left would spare this one the producers.
      for (const { name } of systemFiles.list(job.directory)) {
        if (snapshot.test(name)) systemFiles.remove(joinPath(job.directory, name));
      }
      return recoverLog(systemFiles, job, { tell() {}, isAborted: () => false });
    },
  };
}

/** Reads the file of a job, and does something with what was read. */
function reading(name: string, job: RecoveryJob, use: (bytes: Uint8Array) => unknown): MicroCase {
  const [path] = segmentPaths(job.directory, 0);
  const buffer = new Uint8Array(READ_AT_ONCE);
  return {
    name,
    bytes: job.bytes,
    run() {
      const file = systemFiles.openRead(path);
      try {
        for (let at = 0; at < job.bytes;) {
          const read = file.readAt(buffer, at);
          use(buffer.subarray(0, read));
          at += read;
        }
      } finally {
        file.close();
      }
    },
  };
}

/** Logs lie below `folder`. */
export function recoveryGroups(folder: string): MicroGroup[] {
  const large = makeLog(folder, "recovery-16", new BatchView(makeBatch(RECORD_BYTES, 16)));
  const small = makeLog(folder, "recovery-1", new BatchView(makeBatch(RECORD_BYTES, 1)));
  return [{
    name: "recovery of 32 MiB (page cache)",
    cases: [
      reading("reading alone", large, () => 0),
      reading("reading and checksum", large, crc32c),
      recovering("batches of 16 KiB", large),
      recovering("batches of 1 KiB", small),
    ],
  }];
}
