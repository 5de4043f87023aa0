/** Lists transactions across all coordinators. */
import type { ServiceHost } from "../../host.ts";
import {
  describeTransactions,
  listTransactionsOn,
  OPEN_STATES,
} from "../../../client/admin/transactions.ts";
import { unavailableCoordinators } from "../../../client/availability.ts";
import { type ClusterClient, type Node, requireNoError } from "../../../client/cluster.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { hashOf } from "../../../lib/crypto/java_hash.ts";
import type { Transaction } from "../api/activity.ts";
import { getClusterState } from "./cluster_state.ts";

interface Listing {
  readonly transactions: readonly { readonly transaction: Transaction; readonly node: Node }[];
  /** Brokers whose transactions are missing. */
  readonly unavailable: number[];
}

interface TransactionFilter {
  readonly onlyId?: string;
  /** Selects the open transactions that started more than this many milliseconds ago. */
  readonly openMsMin?: number;
}

export async function listTransactions(
  serviceHost: ServiceHost,
  cluster: ClusterClient,
  { onlyId, openMsMin }: TransactionFilter = {},
): Promise<Listing> {
  const { nodes } = getClusterState(serviceHost);
  const partitions = serviceHost.topics.get(TRANSACTION_STATE_TOPIC)?.partitions ?? [];
  const responded = new Set<number>();
  const transactions = await nodes.queryAll(async (node) => {
    const { errorCode, transactionStates } = await nodes.withRetries(
      () => listTransactionsOn(cluster, node, openMsMin),
      ({ errorCode }) => [errorCode],
    );
    requireNoError(errorCode);
    const ids = transactionStates.map(({ transactionalId }) => transactionalId)
      .filter((id) => onlyId === undefined || id === onlyId);
    const found = await describeTransactions(cluster, node, ids);
    responded.add(node.id);
    return found.map(({ producerId, ...each }) => {
      const durationMs = each.startedAt === null || !OPEN_STATES.includes(each.state)
        ? null
        : Math.max(0, Math.round(serviceHost.clock.now()) - each.startedAt);
      const derived = { coordinator: node.id, producerId: String(producerId), durationMs };
      return { transaction: { ...each, ...derived }, node };
    });
  });
  const relevant = partitions.filter((_, index) =>
    onlyId === undefined || index === hashOf(onlyId) % partitions.length
  );
  return { transactions, unavailable: unavailableCoordinators(relevant, responded) };
}
