/** Planted bugs that revert the protections against missed purges (ADR 62) and power failures (ADRs 63 and 88). */
import { LeftoverTransactions } from "../../../broker/transactions/leftover_transactions.ts";
import { TransactionMonitor } from "../../../broker/transactions/transaction_monitor.ts";
import { Partition } from "../../../cluster/replicas/partition.ts";
import { TopicLogConfigs } from "../../../cluster/replicas/topic_log_configs.ts";
import { Replication } from "../../../cluster/replication/replication.ts";
import { MarkerSender } from "../../../coordinator/transaction/transaction_markers.ts";
import { SyncProgress } from "../../../storage/log/sync_progress.ts";
import { overrideGetter, overrideMethod } from "../core/overrides.ts";
import type { AgreementOptions } from "../workloads/agreement/history.ts";
import type { PlantedBug } from "./planted_bug.ts";

const UNCOMMITTED_SERVED = /serves the uncommitted/;
const LOST_OR_SPLIT = /lacks the committed|instead of|nothing may hang/;

const POWER_FAILURES: AgreementOptions = { nodes: 1, kinds: ["powerFailure"] };

const withoutPurgeNotices = overrideMethod(
  Partition.prototype,
  (it) => it.purgeNotice,
  () => () => undefined,
);

const withoutEpochChecks = overrideMethod(
  LeftoverTransactions.prototype,
  (it) => it.mayReuseEpoch,
  () => () => false,
);

export const AGREEMENT_BUGS: Readonly<
  Record<string, PlantedBug & { readonly options: AgreementOptions }>
> = {
  "a replica misses a tombstone during a long absence": {
    options: { nodes: 3, kinds: ["absence"] },
    plant: withoutPurgeNotices,
    symptom: /instead of tombstone/,
  },
  "a replica misses an abort marker after a rollback": {
    options: { nodes: 3, kinds: ["rollback"] },
    plant: withoutPurgeNotices,
    symptom: UNCOMMITTED_SERVED,
  },
  "a single node acknowledges before its fsync": {
    options: { ...POWER_FAILURES, fsync: "oneMachine" },
    plant: overrideMethod(Partition.prototype, (it) => it.commitDurably, () => () => {}),
    symptom: LOST_OR_SPLIT,
  },
  "three nodes on one machine acknowledge before an fsync": {
    options: { ...POWER_FAILURES, nodes: 3, fsync: "oneMachine" },
    plant: overrideMethod(
      Replication.prototype,
      (it) => it.isOnOtherMachine,
      () =>
        function (brokerId) {
          return brokerId !== this.nodeId;
        },
    ),
    symptom: LOST_OR_SPLIT,
  },
  "aborts are not fsynced": {
    options: { ...POWER_FAILURES, fsync: "none" },
    plant: overrideMethod(SyncProgress.prototype, (it) => it.force, () => () => {}),
    symptom: UNCOMMITTED_SERVED,
  },
  "commit markers are less durable than the completion": {
    options: { ...POWER_FAILURES, fsync: "transactionState" },
    plant: overrideMethod(TopicLogConfigs.prototype, (it) => it.of, (original) =>
      function (topic) {
        return { ...original.call(this, topic), syncsCommitMarkers: false };
      }),
    symptom: LOST_OR_SPLIT,
  },
  "a transaction of an earlier epoch stays open": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: overrideMethod(
      LeftoverTransactions.prototype,
      (it) => it.abortEarlier,
      () => () => false,
    ),
    symptom: UNCOMMITTED_SERVED,
  },
  "two transactions share an epoch": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: withoutEpochChecks,
    symptom: /(serves the uncommitted|lacks the committed|instead of) \w+ \d+ of transaction v2/,
  },
  "a version 1 write joins a transaction that the coordinator has lost": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: withoutEpochChecks,
    symptom: /(lacks the committed|instead of) \w+ \d+ of transaction v1/,
  },
  "a transaction with a fenced marker never completes": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: overrideMethod(
      MarkerSender.prototype,
      (it) => it.send,
      (original) =>
        async function (id, prepared, epoch, shouldContinue) {
          let isFenced = false;
          const isWritten = await original.call(
            this,
            id,
            prepared,
            epoch,
            shouldContinue,
            () => isFenced = true,
          );
          return isWritten && !isFenced;
        },
    ),
    symptom: /is stuck .*CONCURRENT_TRANSACTIONS/,
  },
  "a hanging transaction is not reported": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: overrideGetter(TransactionMonitor.prototype, (it) => it.hanging, () => []),
    symptom: /last stable offset .* reports no transaction/,
  },
  "a doubtful commit is not reported": {
    options: { ...POWER_FAILURES, fsync: "output" },
    plant: overrideMethod(TransactionMonitor.prototype, (it) => it.onMarker, () => () => undefined),
    symptom: UNCOMMITTED_SERVED,
  },
};
