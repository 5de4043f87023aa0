/** Bugs that are planted on purpose, to prove that the operator histories find them. */
import { MetadataRecovery } from "../../../cluster/metadata/metadata_recovery.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { type Patch, patchMethod } from "../../../lib/testing/patches.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { VoterChanges } from "../../../raft/membership/voter_changes.ts";
import type { OperatorAction } from "../workloads/operator/history.ts";

interface OperatorFault {
  readonly action: OperatorAction;
  readonly plant: Patch;
  /** The violation that this bug must cause, so that an unrelated failure does not count. */
  readonly symptom: RegExp;
}

export const OPERATOR_FAULTS: Readonly<Record<string, OperatorFault>> = {
  "a duplicate node.id displaces a voter that is still fetching": {
    action: "duplicateId",
    plant: patchMethod(VoterChanges, "isFetching", () => () => false),
    symptom: /live voter \d+ was displaced/,
  },
  "cluster recover reuses the epochs and offsets of the lost majority": {
    action: "recovery",
    plant: patchMethod(MetadataRecovery, "gaps", () => () => {
      return { raftEpoch: 1, offset: 0, partitionEpoch: 0, producerId: 0 };
    }),
    symptom: /metadata logs diverge|metadata image of node \d+ diverges|lacks committed records/,
  },
  "growing to three nodes leaves min.insync.replicas=1": {
    action: "growth",
    plant: patchMethod(
      ClusterClient,
      "ask",
      (ask) =>
        function (...[api, body]: Parameters<typeof ask>) {
          const isDropped = api.key === IncrementalAlterConfigs.key;
          return isDropped ? Promise.resolve({ responses: [] }) : ask.call(this, api, body);
        },
    ),
    symptom: /a minimum ISR of 1/,
  },
};
