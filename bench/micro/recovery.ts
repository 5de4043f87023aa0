/** Benchmarks log recovery on a real disk, with plain reads and checksums as baselines. */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { DEFAULT_LOG_CONFIG } from "../../storage/log/log_config.ts";
import { recoverLog } from "../../storage/recovery/recover_log.ts";
import type { RecoveryJob } from "../../storage/recovery/recovery.ts";
import { segmentPaths } from "../../storage/segment/file_names.ts";
import { createBatch } from "./records.ts";
import type { MicroCase, MicroGroup } from "./runner.ts";

const LOG_BYTES = 32 << 20;
const RECORD_BYTES = 1000;
const READ_CHUNK_BYTES = 1 << 20;

/** Creates a partition directory with one segment. Returns the job that recovers it. */
function createLog(logDirectory: string, topic: string, batch: BatchView): RecoveryJob {
  const directory = joinPath(logDirectory, `${topic}-0`);
  systemFiles.createDirectory(directory);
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
    isReplicated: false,
    hasCompleteReplica: false,
    isMirror: false,
    isCompacted: false,
    indexIntervalBytes: DEFAULT_LOG_CONFIG.indexIntervalBytes,
    segmentIndexBytes: DEFAULT_LOG_CONFIG.segmentIndexBytes,
    producerIdExpirationMs: DEFAULT_LOG_CONFIG.producerIdExpirationMs,
    nowMs: 0,
  };
}

function recoveryCase(name: string, job: RecoveryJob): MicroCase {
  const snapshot = /\.snapshot$/;
  return {
    name,
    bytes: job.bytes,
    run() {
      // Delete the previous run's producer snapshot, or this run would skip rebuilding the producer
      // state.
      for (const { name } of systemFiles.list(job.directory)) {
        if (snapshot.test(name)) systemFiles.remove(joinPath(job.directory, name));
      }
      return recoverLog(systemFiles, job, { emit() {}, isAborted: () => false });
    },
  };
}

/** Returns a case that reads the job's segment and passes each chunk to `use`. */
function readCase(name: string, job: RecoveryJob, use: (bytes: Uint8Array) => unknown): MicroCase {
  const [path] = segmentPaths(job.directory, 0);
  const buffer = new Uint8Array(READ_CHUNK_BYTES);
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

/** Creates the logs in `logDirectory`. */
export function recoveryGroups(logDirectory: string): MicroGroup[] {
  const large = createLog(
    logDirectory,
    "recovery-16",
    new BatchView(createBatch(RECORD_BYTES, 16)),
  );
  const small = createLog(logDirectory, "recovery-1", new BatchView(createBatch(RECORD_BYTES, 1)));
  return [{
    name: "recovery of 32 MiB (page cache)",
    cases: [
      readCase("read only", large, () => 0),
      readCase("read and checksum", large, crc32c),
      recoveryCase("batches of 16 KiB", large),
      recoveryCase("batches of 1 KiB", small),
    ],
  }];
}
