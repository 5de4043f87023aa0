/** Checks that no operation or crash makes an undamaged log look damaged. */
import { JobAbortedError } from "../../../lib/async/jobs.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { SegmentReader } from "../../integrity/segment_reader.ts";
import { verifySegment } from "../../integrity/verify_log.ts";
import type { PartitionLog } from "../../log/log.ts";

export async function checkIntegrity(log: PartitionLog): Promise<void> {
  const { parts } = log.integrity!;
  for (const segment of [...parts.segments]) {
    try {
      await verifySegment(new SegmentReader(parts, segment, () => Promise.resolve()));
    } catch (error) {
      if (!(error instanceof JobAbortedError)) throw error; // Retention has deleted the segment.
    }
    const { integrity, logPath } = segment;
    assert(!integrity.needsRepair, `${logPath} looks damaged: ${JSON.stringify(integrity)}`);
  }
}
