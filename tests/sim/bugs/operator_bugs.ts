/** Planted bugs that the operator histories must detect. */
import { ClusterClient } from "../../../client/cluster.ts";
import { MetadataRecovery } from "../../../cluster/metadata/metadata_recovery.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { VoterChanges } from "../../../raft/membership/voter_changes.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { OperatorAction } from "../workloads/operator/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

interface OperatorBug extends PlantedBug {
  readonly action: OperatorAction;
}

export const OPERATOR_BUGS: Readonly<Record<string, OperatorBug>> = {
  "a duplicate node.id displaces a voter that is still fetching": {
    action: "duplicateId",
    symptom: /live voter \d+ was displaced/,
    plant: overrideMethod(VoterChanges.prototype, (self) => self.isFetching, () => () => false),
  },
  "cluster recover reuses the epochs and offsets of the lost majority": {
    action: "recovery",
    symptom: /metadata logs diverge|metadata image of node \d+ diverges|lacks committed records/,
    plant: overrideMethod(
      MetadataRecovery.prototype,
      (self) => self.gaps,
      () => () => ({ raftEpoch: 1, offset: 0, partitionEpoch: 0, producerId: 0 }),
    ),
  },
  "growing to three nodes leaves min.insync.replicas=1": {
    action: "growth",
    symptom: /a minimum ISR of 1/,
    plant: overrideMethod(
      ClusterClient.prototype,
      (self) => self.request,
      (send) =>
        function (...args) {
          if (args[0].key !== IncrementalAlterConfigs.key) return send.apply(this, args);
          return Promise.resolve({ responses: [] }) as ReturnType<typeof send>;
        },
    ),
  },
};
