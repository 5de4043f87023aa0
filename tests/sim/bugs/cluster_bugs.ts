/** Planted bugs that only show in a complete cluster, with the faults that expose them. */
import { BrokerLifecycle } from "../../../broker/lifecycle/lifecycle.ts";
import { Controller } from "../../../cluster/controller/controller.ts";
import { Partition } from "../../../cluster/replicas/partition.ts";
import { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { ConsumerGroup } from "../../../coordinator/group/consumer/consumer_group.ts";
import { TransactionShard } from "../../../coordinator/transaction/transaction_shard.ts";
import type { Patch } from "../../../lib/testing/patches.ts";
import { RaftNode } from "../../../raft/raft_node.ts";
import { PartitionLog } from "../../../storage/log/log.ts";
import { LogManager } from "../../../storage/manager/log_manager.ts";
import { ProducerState } from "../../../storage/producer/producer_state.ts";
import { allOf, overrideGetter, overrideMethod } from "../core/overrides.ts";
import type { FaultKind } from "../faults/fault_injector.ts";
import type { ScenarioName } from "../workloads/scenarios.ts";
import { COMMITTED_RECORDS_LOST, type PlantedBug } from "./planted_bug.ts";
import { REPLICATION_BUGS } from "./replication_bugs.ts";
import { currentOwner } from "./transaction_bugs.ts";

export interface ClusterBug extends PlantedBug {
  readonly scenario: ScenarioName;
  /** The faults that expose the bug. */
  readonly kinds: readonly FaultKind[];
}

/** Each broker registers with its previous epoch, as if its last shutdown had been clean. */
const claimCleanShutdown: Patch = () => {
  const latest = new Map<number, BrokerLifecycle>();
  const previousEpochs = new WeakMap<BrokerLifecycle, number>();
  return overrideGetter(
    BrokerLifecycle.prototype,
    (self) => self["description"],
    (original, self) => {
      const { nodeId } = self["options"];
      if (!previousEpochs.has(self)) previousEpochs.set(self, latest.get(nodeId)?.["epoch"] ?? -1);
      latest.set(nodeId, self);
      return { ...original, previousBrokerEpoch: previousEpochs.get(self)! };
    },
  )();
};

const keepCleanShutdownClaim = overrideMethod(
  BrokerLifecycle.prototype,
  (self) => self.withdrawCleanShutdown,
  () => () => Promise.resolve(),
);

const skipProducerUpdates = overrideMethod(
  ProducerState.prototype,
  (self) => self.update,
  () => () => null,
);

const ignoreRemovalsAndConfigs = overrideMethod(
  ReplicaManager.prototype,
  (self) => self.applyImage,
  (applyImage) =>
    function (image, changes) {
      applyImage.call(this, image, {
        ...changes,
        removedTopics: new Map(),
        configs: new Set<string>(),
      });
    },
);

/** Wraps a synchronous method so that `patch` applies only while it runs. */
function withPatch<T, A extends unknown[]>(patch: Patch, method: (this: T, ...args: A) => void) {
  return function (this: T, ...args: A): void {
    const undo = patch();
    try {
      method.apply(this, args);
    } finally {
      undo();
    }
  };
}

/** A later batch of the producer does not follow the last sequence that the leader knows. */
const SEQUENCE_GAP = "unexpected error OUT_OF_ORDER_SEQUENCE_NUMBER";
const LOST_RECORDS = new RegExp(`${COMMITTED_RECORDS_LOST.source}|${SEQUENCE_GAP}`);

export const CLUSTER_BUGS: Readonly<Record<string, ClusterBug>> = {
  "followers do not track producer state": {
    scenario: "transactions",
    kinds: ["kill", "hang"],
    symptom: new RegExp(`${SEQUENCE_GAP}|records were acknowledged`),
    plant: overrideMethod(
      PartitionLog.prototype,
      (self) => self.appendAssigned,
      (append) => withPatch(skipProducerUpdates, append),
    ),
  },
  "a delayed EndTxn ends the next transaction (KIP-890)": {
    scenario: "transactions",
    kinds: ["breakConnections"],
    symptom: /b-0: \d+ records were acknowledged/,
    plant: overrideMethod(
      TransactionShard.prototype,
      (self) => self.endTransaction,
      (end) =>
        function (id, request, newProducerId) {
          const { producerId, producerEpoch } = currentOwner(this, id, request);
          return end.call(this, id, { ...request, producerId, producerEpoch }, newProducerId);
        },
    ),
  },
  "a consumer group assigns a partition before its owner has revoked it": {
    scenario: "transactions",
    kinds: ["kill"],
    symptom: /was assigned to .* still owns it/,
    plant: overrideMethod(ConsumerGroup.prototype, (self) => self.isOwned, () => () => false),
  },
  "a replica that lost records in an unclean shutdown stays eligible to lead (KIP-966)": {
    scenario: "transactions",
    kinds: ["leaveOneReplica"],
    // A consumer that has read the lost records may notice first.
    symptom: new RegExp(`${LOST_RECORDS.source}|Fetch from \\d+: OFFSET_OUT_OF_RANGE`),
    plant: allOf(claimCleanShutdown, keepCleanShutdownClaim),
  },
  "unclean recovery elects a replica that does not have the longest log (KIP-966)": {
    scenario: "transactions",
    kinds: ["killAllAndLosePower"],
    symptom: LOST_RECORDS,
    plant: overrideGetter(
      Partition.prototype,
      (self) => self.logEnd,
      () => ({ epoch: 0, endOffset: 0 }),
    ),
  },
  "a node misses metadata changes that arrive while it loads its logs": {
    scenario: "metadata",
    kinds: ["restart", "kill"],
    symptom: /node \d+ (enforces|uses the log of topic)/,
    plant: overrideMethod(
      ReplicaManager.prototype,
      (self) => self.start,
      (start) => withPatch(ignoreRemovalsAndConfigs, start),
    ),
  },
  "a replica that lost records after a clean shutdown stays eligible to lead": {
    scenario: "corruption",
    kinds: ["restartAll"],
    symptom: /acknowledged records are lost/,
    plant: keepCleanShutdownClaim,
  },
  "a replicated log keeps the records after a hole": {
    scenario: "corruption",
    kinds: ["killAll"],
    symptom: /ISR members differ/,
    plant: overrideMethod(
      LogManager.prototype,
      (self) => self.recover,
      (recover) =>
        function (logs) {
          return recover.call(
            this,
            logs.map((log): typeof log => ({ ...log, isReplicated: false })),
          );
        },
    ),
  },
  "the controller acknowledges a repeated change from uncommitted state": {
    scenario: "metadata",
    kinds: ["isolateController"],
    symptom: /was acknowledged( as|, but)|node \d+ lacks \S+ with \d+ partitions/,
    plant: allOf(
      overrideMethod(Controller.prototype, (self) => self.awaitCommit, () => (result) => {
        if (result.hasRecords) return result.committed;
        result.committed.catch(() => {}); // The request that appended the records reports the failure.
        return Promise.resolve();
      }),
      overrideMethod(
        Controller.prototype,
        (self) => self.confirmLeadership,
        () => () => Promise.resolve(),
      ),
    ),
  },
  "a node keeps running after its Raft member has failed": {
    scenario: "metadata",
    kinds: ["failIo"],
    symptom: /did not become healthy|did not converge/,
    plant: overrideMethod(RaftNode.prototype, (self) => self.reportFatal, () => () => {}),
  },
};

function replicationBug(
  name: keyof typeof REPLICATION_BUGS,
  kind: FaultKind,
): [string, ClusterBug] {
  const plant = REPLICATION_BUGS[name];
  return [name, { scenario: "replication", kinds: [kind], symptom: LOST_RECORDS, plant }];
}

/** `broker/fetch/replication_test.ts` exposes the other replication bugs step by step. */
export const RANDOM_REPLICATION_BUGS: Readonly<Record<string, ClusterBug>> = Object.fromEntries([
  replicationBug("a follower truncates to its high watermark (KIP-101)", "flapLeadership"),
  replicationBug("a leader reports an epoch that it never had (KIP-279)", "flapLeadership"),
  replicationBug("records are committed below min.insync.replicas (KIP-966)", "shrinkIsrToLeader"),
  replicationBug("an ISR shrink takes effect before it is committed", "loseIsrShrink"),
  replicationBug("truncation leaves stale producer state", "flapLeadership"),
]);
