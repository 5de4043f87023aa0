/** Planted bugs that the histories with damaged metadata files must detect. */
import { ReplicaCheckpoint } from "../../../raft/log/replica_checkpoint.ts";
import { ReplicatedLog } from "../../../raft/log/replicated_log.ts";
import { overrideMethod } from "../core/overrides.ts";
import type { DamageCase } from "../workloads/metadata_damage/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

interface DamageBug extends PlantedBug {
  readonly damageCase: DamageCase;
}

const FSYNCED_END_NOT_RECORDED: PlantedBug = {
  symptom: /lost the acknowledged topics/,
  plant: overrideMethod(
    ReplicaCheckpoint.prototype,
    (self) => self.update,
    (update) =>
      function (change) {
        update.call(this, { ...change, end: this.state.end });
      },
  ),
};

export const METADATA_DAMAGE_BUGS: Readonly<Record<string, DamageBug>> = {
  "a voter that lost records votes as if it had not": {
    ...FSYNCED_END_NOT_RECORDED,
    damageCase: "laggingVoter",
  },
  "a single node starts without its last records": {
    ...FSYNCED_END_NOT_RECORDED,
    damageCase: "singleNode",
  },
  "only a leader can repair a voter": {
    damageCase: "allVoters",
    symptom: /expected that the cluster is healthy: node \d is down/,
    plant: overrideMethod(ReplicatedLog.prototype, (self) => self.appendRepaired, () => () => null),
  },
};
