/** Checks that no operation or crash makes an undamaged log look damaged. */
import { JobAbortedError } from "../../../lib/async/jobs.ts";
import { fail } from "../../../lib/testing/assert.ts";
import { verifySegment } from "../../integrity/verify_log.ts";
import type { PartitionLog } from "../../log/log.ts";

export async function checkIntegrity(log: PartitionLog): Promise<void> {
  for (const segment of [...log.segments.closed, log.segments.active]) {
    try {
      await verifySegment(log.integrity!.readerOf(segment, () => Promise.resolve()));
    } catch (error) {
      if (!(error instanceof JobAbortedError)) throw error; // Retention has deleted the segment.
    }
    const { integrity, logPath } = segment;
    if (integrity.needsRepair) fail(`${logPath} looks damaged: ${Deno.inspect(integrity)}`);
  }
}
