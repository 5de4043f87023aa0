/**
 * After a crash, the only replica commits its recovered records once it has fsynced them (ADR 88).
 * Until then its high watermark is that of the last checkpoint, so consumers would see a shorter log.
 */
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { Partition } from "./partition.ts";

/** On a full disk, an fsync may be retried until an operator frees space through this node. */
const WAIT_MS_MAX = 10_000;

/** Call it before the broker is unfenced. */
export async function syncRecoveredTails(
  partitions: Iterable<Partition>,
  logs: LogManager,
  clock: Clock,
): Promise<void> {
  const syncs: Promise<void>[] = [];
  for (const { log, replicaCount } of partitions) {
    const hasTail = log.isInUse && log.highWatermark < log.logEndOffset;
    if (hasTail && replicaCount === 1 && log.config.syncsAcks) syncs.push(logs.syncAndWait(log));
  }
  if (syncs.length > 0) await awaitWithTimeout(clock, WAIT_MS_MAX, Promise.all(syncs));
}
