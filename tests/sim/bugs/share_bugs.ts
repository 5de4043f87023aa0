/** Planted bugs of share groups. */
import { DeadLetterWriter } from "../../../broker/share/dead_letters/dead_letter_writer.ts";
import { LeaderPartition } from "../../../broker/share/leader/leader_partition.ts";
import { RecordStates } from "../../../coordinator/share/partition/record_states.ts";
import { ShareCoordinator } from "../../../coordinator/share/state/share_coordinator.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { HistoryOptions } from "../workloads/scenarios.ts";
import type { PlantedBug } from "./planted_bug.ts";

/** These bugs show without a particular fault, so their histories are short. */
const SHORT: HistoryOptions = { kinds: ["kill"], faults: 1 };

export const SHARE_BUGS: Readonly<Record<string, PlantedBug & HistoryOptions>> = {
  "a deposed leader delivers records without a lease": {
    plant: overrideMethod(LeaderPartition.prototype, (self) => self.hasLease, () => () => true),
    symptom: /was delivered after its acknowledgement/,
    kinds: ["deposeLeader"],
    faults: 1,
  },
  "a load ignores the stored ranges": {
    plant: overrideMethod(
      ShareCoordinator.prototype,
      (self) => self.read,
      (read) =>
        async function (...args) {
          return { ...await read.apply(this, args), stateBatches: [] };
        },
    ),
    symptom: /was delivered (after its acknowledgement|twice with the same count)/,
    kinds: ["flapLeadership"],
    faults: 1,
  },
  "a load starts after the last stored range": {
    plant: overrideMethod(
      ShareCoordinator.prototype,
      (self) => self.read,
      (read) =>
        async function (...args) {
          const stored = await read.apply(this, args);
          const last = stored.stateBatches.at(-1);
          return last === undefined ? stored : { ...stored, startOffset: last.lastOffset + 1 };
        },
    ),
    symptom: /is lost|has no dead letter/,
    kinds: ["flapLeadership"],
    faults: 1,
  },
  "locks expire early": {
    plant: overrideMethod(
      RecordStates.prototype,
      (self) => self.acquire,
      (acquire) =>
        function (owner, batches, limits, conditions) {
          const settings = { ...conditions.settings, lockDurationMs: 20 };
          return acquire.call(this, owner, batches, limits, { ...conditions, settings });
        },
    ),
    symptom: /had two holders at once/,
    ...SHORT,
  },
  "a release ignores the delivery count limit": {
    plant: overrideMethod(
      RecordStates.prototype,
      (self) => self.acknowledge,
      (acknowledge) =>
        function (owner, batches, conditions) {
          const settings = { ...conditions.settings, deliveryCountLimit: Infinity };
          return acknowledge.call(this, owner, batches, { ...conditions, settings });
        },
    ),
    symptom: /exceeds the delivery count limit/,
    ...SHORT,
  },
  "aborted records are acquired": {
    plant: overrideMethod(
      RecordStates.prototype,
      (self) => self.acquire,
      (acquire) =>
        function (owner, { count, baseOffsets, lastOffsets }, ...rest) {
          const batches = { count, baseOffsets, lastOffsets, aborted: [] };
          return acquire.call(this, owner, batches, ...rest);
        },
    ),
    symptom: /but no committed record is there/,
    ...SHORT,
  },
  "an exhausted record gets no dead letter": {
    plant: overrideMethod(
      DeadLetterWriter.prototype,
      (self) => self.write,
      (write) =>
        async function (key, range, signal) {
          if (range.cause !== "exhausted") await write.call(this, key, range, signal);
        },
    ),
    symptom: /has no dead letter/,
    ...SHORT,
  },
};
