/**
 * Ways in which clusters have lost data that only a whole one shows, done on purpose. Others are planted in
 * `../replication/replication_faults.ts`, `../simulation/transaction_faults.ts`, the histories of the quorum and the
 * model of coordinators that fail over.
 */
import { Controller } from "../../../cluster/controller/controller.ts";
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { Partition } from "../../../cluster/replicas/partition.ts";
import { ConsumerGroup } from "../../../coordinator/group/consumer/consumer_group.ts";
import { TransactionShard } from "../../../coordinator/transaction/transaction_shard.ts";
import { BrokerLifecycle } from "../../../broker/lifecycle/lifecycle.ts";
import { type Patch, patchMethod, replace } from "../../../lib/testing/patches.ts";
import { RaftNode } from "../../../raft/raft_node.ts";
import { PartitionLog } from "../../../storage/log/log.ts";
import { LogManager } from "../../../storage/manager/log_manager.ts";
import { asOwner } from "./transaction_bugs.ts";
import type { ScenarioName } from "../workloads/scenarios.ts";
import type { Trouble } from "../faults/fault_injector.ts";

interface InnerLifecycle {
  readonly options: { readonly nodeId: number };
  readonly epoch: number;
  readonly description: object;
}

/** Has each node name its last registration as one that does so after a stop in order. */
function claimCleanStops(): () => void {
  const { prototype } = BrokerLifecycle as unknown as { readonly prototype: InnerLifecycle };
  const { get } = Object.getOwnPropertyDescriptor(prototype, "description")!;
  const last = new Map<number, InnerLifecycle>();
  const previous = new WeakMap<InnerLifecycle, number>();
  return replace(prototype, "description", {
    get(this: InnerLifecycle) {
      const { nodeId } = this.options;
      if (!previous.has(this)) previous.set(this, last.get(nodeId)?.epoch ?? -1);
      last.set(nodeId, this);
      return { ...get!.call(this), previousBrokerEpoch: previous.get(this) };
    },
  });
}

const keepCleanShutdownClaim = patchMethod(
  BrokerLifecycle,
  "withdrawCleanShutdown",
  () => () => Promise.resolve(),
);

/** The private method that a planted fault replaces. */
interface InnerReplicaManager {
  changesSinceRecovery(image: MetadataImage): ImageChanges;
}

const ignoreChangesDuringLoading = patchMethod(
  ReplicaManager as unknown as { readonly prototype: InnerReplicaManager },
  "changesSinceRecovery",
  (changesSince) =>
    function (image: MetadataImage) {
      return { ...changesSince.call(this, image), removedTopics: new Map(), configs: new Set() };
    },
);

const keepRecordsAfterHole = patchMethod(
  LogManager,
  "recover",
  (recover) =>
    function (logs: Parameters<typeof recover>[0]) {
      return recover.call(this, logs.map((log) => ({ ...log, isReplicated: false })));
    },
);

const awaitOwnRecords: Controller["awaitCommit"] = ({ hasRecords, committed }) => {
  if (hasRecords) return committed;
  committed.catch(() => {}); // The request that appended the records reports the failure.
  return Promise.resolve();
};

function allOf(...patches: readonly Patch[]): Patch {
  return () => {
    const undos = patches.map((patch) => patch());
    return () => undos.reverse().forEach((undo) => undo());
  };
}

interface ClusterFault {
  readonly plant: Patch;
  /** The scenario that detects it (default: transactions). */
  readonly scenario?: ScenarioName;
  /** What has to happen for it to show. */
  readonly kinds: readonly Trouble[];
}

export const CLUSTER_FAULTS: Readonly<Record<string, ClusterFault>> = {
  "a new leader does not know what producers have written": {
    kinds: ["kill", "hang"],
    plant: patchMethod(
      PartitionLog,
      "appendAssigned",
      (append) =>
        function (bytes: Uint8Array) {
          const { producerState } = this;
          producerState.update = () => null;
          append.call(this, bytes);
          Reflect.deleteProperty(producerState, "update");
        },
    ),
  },
  "an EndTxn that comes late ends the next transaction (KIP-890)": {
    kinds: ["breakConnections"],
    plant: patchMethod(
      TransactionShard,
      "endTransaction",
      (end) =>
        function (...[id, request, newProducerId]: Parameters<typeof end>) {
          const { producerId, producerEpoch } = asOwner(this, id, request);
          return end.call(this, id, { ...request, producerId, producerEpoch }, newProducerId);
        },
    ),
  },
  "a partition of a consumer group is given away before its owner has let go": {
    kinds: ["kill"],
    plant: patchMethod(ConsumerGroup, "isOwned", () => () => false),
  },
  "who has lost its last records may lead as if it had them (KIP-966)": {
    kinds: ["leaveOne"],
    plant: allOf(claimCleanStops, keepCleanShutdownClaim),
  },
  "after an unclean stop of all, one leads whose log is not the longest (KIP-966)": {
    kinds: ["killAllAndLosePower"],
    plant: () =>
      replace(Partition.prototype, "logEnd", { get: () => ({ epoch: 0, endOffset: 0 }) }),
  },
  "a node misses metadata changes that arrive while it loads its logs": {
    scenario: "metadata",
    kinds: ["restart", "kill"],
    plant: ignoreChangesDuringLoading,
  },
  "a replica that lost records after a clean shutdown stays eligible to lead": {
    scenario: "corruption",
    kinds: ["restartAll"],
    plant: keepCleanShutdownClaim,
  },
  "a replicated log keeps the records after a hole": {
    scenario: "corruption",
    kinds: ["killAll"],
    plant: keepRecordsAfterHole,
  },
  "the controller acknowledges a repeated change from uncommitted state": {
    scenario: "metadata",
    kinds: ["isolateController"],
    plant: allOf(
      patchMethod(Controller, "awaitCommit", () => awaitOwnRecords),
      patchMethod(Controller, "confirmLeadership", () => () => Promise.resolve()),
    ),
  },
  "a node keeps running after its Raft member has failed": {
    scenario: "metadata",
    kinds: ["failIo"],
    plant: patchMethod(RaftNode, "reportFatal", () => () => {}),
  },
};
