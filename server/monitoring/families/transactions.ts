/** Metrics of hanging transactions (KIP-664). */
import { type Family, gauge, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";
import { transactionHealthInput } from "../transaction_health.ts";

export const TRANSACTION_METRICS = {
  late: gauge(
    "kafka_server_replicamanager_partitionswithlatetransactionscount",
    "Number of led partitions with a transaction that no coordinator will end, or that has exceeded transaction.max.timeout.ms.",
  ),
  inDoubt: gauge(
    "takhin_transaction_in_doubt_partitions",
    "Number of partitions in which a transaction may have ended with the wrong outcome in the last day.",
  ),
};

export function transactionFamilies(view: NodeView): Family[] {
  const { hangingPartitions, inDoubtPartitions } = transactionHealthInput(view);
  return [
    single(TRANSACTION_METRICS.late, hangingPartitions),
    single(TRANSACTION_METRICS.inDoubt, inDoubtPartitions),
  ];
}
