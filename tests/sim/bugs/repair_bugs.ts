/** Planted bugs that revert the detection and repair of damaged replicas. */
import { ReplicaRepairs } from "../../../cluster/repair/replica_repairs.ts";
import { CorruptBatchError } from "../../../protocol/records/batch.ts";
import { PartitionLog } from "../../../storage/log/log.ts";
import { LogSegments } from "../../../storage/segment/log_segments.ts";
import { DamagedReadError } from "../../../storage/segment/segment_integrity.ts";
import { allOf, overrideMethod } from "../core/overrides.ts";
import type { PlantedBug } from "./planted_bug.ts";

const withoutRepairs = overrideMethod(
  ReplicaRepairs.prototype,
  (self) => self.start,
  () => () => {},
);

const skipCorruptSegments = overrideMethod(
  LogSegments.prototype,
  (self) => self.slice,
  (slice) =>
    function (offset, ...limits) {
      try {
        return slice.call(this, offset, ...limits);
      } catch (error) {
        if (!(error instanceof CorruptBatchError || error instanceof DamagedReadError)) throw error;
        const { nextBaseOffset } = this.locate(offset);
        return nextBaseOffset === undefined ? null : this.slice(nextBaseOffset, ...limits);
      }
    },
);

/** Without this, the first read after a start would verify the records for the coordinator. */
const trustOldRecords = overrideMethod(
  LogSegments.prototype,
  (self) => self.slice,
  (slice) =>
    function (...args) {
      for (const { integrity } of this) integrity.uncheckedEnd = 0;
      return slice.apply(this, args);
    },
);

export const REPAIR_BUGS: Readonly<Record<string, PlantedBug>> = {
  "a read takes corruption for the end of a segment": {
    plant: allOf(withoutRepairs, skipCorruptSegments),
    symptom: /a consumer skipped offset/,
  },
  "a damaged replica is never repaired": {
    plant: withoutRepairs,
    symptom: /was not repaired/,
  },
  "a coordinator replays records without checking their CRC": {
    plant: allOf(
      trustOldRecords,
      overrideMethod(PartitionLog.prototype, (self) => self.verify, () => () => {}),
    ),
    symptom: /returned offset -?\d+ for idle/,
  },
};
