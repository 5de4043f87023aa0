/** Planted bugs that let a mirror differ from its source without reporting it. */
import { PlannedPromotion } from "../../../client/mirror/planned_promotion.ts";
import { PartitionCopy } from "../../../server/mirror/records/partition_copy.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { MirrorScenario } from "../workloads/mirror/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

export const MIRROR_BUGS: Readonly<
  Record<string, PlantedBug & { readonly scenario: MirrorScenario }>
> = {
  "the last batch is not compared after a reconnection": {
    scenario: "uncleanElection",
    plant: overrideMethod(
      PartitionCopy.prototype,
      (self) => self["onLastBatch"],
      (original) =>
        function (_local, source) {
          original.call(this, source, source);
        },
    ),
    symptom: /plain-\d+ on node \d differs from the source: found/,
  },
  "a lag beyond delete.retention.ms is not flagged": {
    scenario: "outage",
    plant: overrideMethod(PartitionCopy.prototype, (self) => self["flagsLag"], () => () => false),
    symptom: /compacted-\d+ on node \d differs from the source: found/,
  },
  "a promotion skips its checks after the seal": {
    scenario: "migration",
    plant: overrideMethod(
      PlannedPromotion.prototype,
      (self) => self["waitForFinalCopy"],
      (original) =>
        async function () {
          return await original.call(this) && [];
        },
    ),
    symptom: /promote succeeded, but/,
  },
};
