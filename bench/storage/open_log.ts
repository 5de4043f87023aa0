/** Opens a partition log on the real disk, without a broker. */
import { systemClock } from "../../lib/async/clock.ts";
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogEnvironment } from "../../storage/log/log_environment.ts";
import { DEFAULT_LOG_CONFIG } from "../../storage/log/log_config.ts";
import { loadLog } from "../../storage/log/log_loader.ts";
import { OpenFiles } from "../../storage/segment/open_files.ts";
import type { TailCache } from "../../storage/segment/tail_cache.ts";

const TOPIC_ID = "AAAAAAAAQACAAAAAAAAAAQ";

/** Opens the log of a topic's partition 0 in `directory`, and creates it if necessary. */
export function openLog(directory: string, topic: string, tail: TailCache): PartitionLog {
  const environment: LogEnvironment = {
    files: systemFiles,
    openFiles: new OpenFiles(systemFiles, 100),
    clock: systemClock,
    random: systemRandom,
    tail,
    onDirty() {},
    onFailure(_log, error) {
      throw error;
    },
  };
  return loadLog(environment, {
    partition: { topic, partition: 0 },
    directory: joinPath(directory, `${topic}-0`),
    topicId: TOPIC_ID,
    isReplicated: false,
    hasCompleteReplica: false,
    config: DEFAULT_LOG_CONFIG,
    clean: true,
    logStartOffset: 0,
    recoveryPoint: 0,
    highWatermark: 0,
    report() {},
  });
}

/** Appends a client batch as the leader and flushes it to the page cache. */
export function appendBatch(log: PartitionLog, batch: Uint8Array): void {
  // The previous append assigned a base offset in place. Reset it, as in a new client batch.
  new DataView(batch.buffer).setBigInt64(0, 0n);
  log.appendAsLeader(batch, 0, "client");
  log.flush();
}
