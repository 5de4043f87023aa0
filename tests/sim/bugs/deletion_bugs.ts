/** Planted bugs that let one replica's clock or files delete the records of the others. */
import { FollowerChecks } from "../../../cluster/replication/follower_checks.ts";
import { LogComparison } from "../../../cluster/replication/log_comparison.ts";
import { CorroboratedClock } from "../../../cluster/time/corroborated_clock.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { DeletionFault } from "../workloads/deletion/history.ts";
import { COMMITTED_RECORDS_LOST, type PlantedBug } from "./planted_bug.ts";

export const DELETION_BUGS: Readonly<
  Record<string, PlantedBug & { readonly fault: DeletionFault }>
> = {
  "retention trusts the local clock": {
    fault: "wrongClock",
    plant: overrideMethod(CorroboratedClock.prototype, (self) => self.earliest, () =>
      function () {
        return this.system.now();
      }),
    symptom: COMMITTED_RECORDS_LOST,
  },
  "a follower joins the ISR although it starts later than its leader": {
    fault: "lateStart",
    plant: overrideMethod(
      FollowerChecks.prototype,
      (self) => self.hasUnverifiedStart,
      () => () => false,
    ),
    symptom: COMMITTED_RECORDS_LOST,
  },
  "followers truncate committed records after a clean election": {
    fault: "olderCopy",
    plant: overrideMethod(
      FollowerChecks.prototype,
      (self) => self.allowsTruncation,
      () => () => true,
    ),
    symptom: COMMITTED_RECORDS_LOST,
  },
  "an unclean election ignores the longest log": {
    fault: "uncleanElection",
    plant: overrideMethod(
      LogComparison.prototype,
      (self) => self["uncleanNominee"],
      () =>
        function () {
          return { brokerId: this["options"].nodeId, brokerEpoch: this["options"].brokerEpoch() };
        },
    ),
    symptom: COMMITTED_RECORDS_LOST,
  },
};
