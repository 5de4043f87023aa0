import { recoverLog } from "../recovery/recover_log.ts";
import type { RecoveryJob, RecoveryResult } from "../recovery/recovery.ts";
import type { Inventory } from "../integrity/inventory.ts";
import { inventoryOf } from "./inventories.ts";
import { appendLayout } from "./log_layout.ts";
import { MonitoredLog } from "./monitored_log.ts";
import { jobOf } from "./segmented_log.ts";
import type { TestLog } from "./test_log.ts";

/** Returns a log whose process was killed before any fsync. See `log_layout.ts`. */
export function killed(layout: string): MonitoredLog {
  const test = new MonitoredLog();
  appendLayout(test, layout);
  test.log.integrity!.save();
  test.files = test.files.copy();
  return test;
}

/** Recovers the files without opening the log. By default, all segments are scanned. */
export function runRecovery(test: TestLog, job: Partial<RecoveryJob> = {}): RecoveryResult {
  const context = { emit() {}, isAborted: () => false };
  return recoverLog(test.files, { ...jobOf(test, {}), ...job }, context);
}

/** Returns the part of a job that states what is known about the log. */
export function knowing(inventory: Partial<Inventory>, highWatermark = 0) {
  return {
    repair: { inventory: inventoryOf({}, inventory), highWatermark, intactTransactions: [] },
  };
}
