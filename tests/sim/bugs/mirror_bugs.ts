/** Planted bugs that let a mirror differ from its source without reporting it, or undo a local change. */
import { PlannedPromotion } from "../../../client/mirror/planned_promotion.ts";
import { AclOwners } from "../../../cluster/image/mirror_acl_owners.ts";
import { OffsetTable } from "../../../coordinator/group/offsets/offset_table.ts";
import { GroupCopy } from "../../../server/mirror/groups/group_copy.ts";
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

export const OWNERSHIP_BUGS: Readonly<Record<string, PlantedBug>> = {
  "a local ACL change is not stored as local": {
    plant: overrideMethod(AclOwners.prototype, (self) => self.claim, () => () => {}),
    symptom: /ACL .*: a local change was undone/,
  },
  "the ACLs of a promoted topic still follow the source": {
    plant: overrideMethod(AclOwners.prototype, (self) => self.hasMoved, () => () => false),
    symptom: /ACL .*: (it was copied after its move|a local change was rejected)/,
  },
  "a client's commit is taken for a copy": {
    plant: overrideMethod(
      OffsetTable.prototype,
      (self) => self.set,
      (original) =>
        function (group, topic, partition, offset) {
          original.call(this, group, topic, partition, { ...offset, origin: undefined });
        },
    ),
    symptom: /offset .*: a local change was undone/,
  },
  "a promotion ignores groups whose offsets differ": {
    plant: overrideMethod(
      GroupCopy.prototype,
      (self) => self.report,
      (original) =>
        function () {
          return { groups: { ...original.call(this).groups!, stale: [] } };
        },
    ),
    symptom: /offset .*: promote succeeded, but/,
  },
};
