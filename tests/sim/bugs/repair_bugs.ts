/** Planted bugs that revert the detection and repair of damaged replicas. */
import { ReplicaRepairs } from "../../../cluster/repair/replica_repairs.ts";
import { BatchView, CorruptBatchError } from "../../../protocol/records/batch.ts";
import { PartitionLog } from "../../../storage/log/log.ts";
import { LogSegments } from "../../../storage/segment/log_segments.ts";
import { DamagedReadError } from "../../../storage/segment/segment_integrity.ts";
import { allOf, overrideGetter, overrideMethod } from "../core/overrides.ts";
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

/** Without this, the check of small reads would verify the CRC for the coordinator. */
const readWithoutCrc = overrideMethod(
  LogSegments.prototype,
  (self) => self.slice,
  (slice) =>
    function (...args) {
      const undo = overrideGetter(BatchView.prototype, (self) => self.isValid, () => true)();
      try {
        return slice.apply(this, args);
      } finally {
        undo();
      }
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
      readWithoutCrc,
      overrideMethod(PartitionLog.prototype, (self) => self.verify, () => () => {}),
    ),
    symptom: /returned offset -?\d+ for idle/,
  },
};
