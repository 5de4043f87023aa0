/** Lists transactions across all coordinators. */
import type { ServiceHost } from "../../host.ts";
import { unavailableCoordinators } from "../../../client/availability.ts";
import { type ClusterClient, type Node, requireNoError } from "../../../client/cluster.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { hashOf } from "../../../lib/crypto/java_hash.ts";
import { isRetriable } from "../../../protocol/errors.ts";
import { DescribeTransactions } from "../../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../../protocol/messages/66_list_transactions.ts";
import type { Transaction } from "../api/activity.ts";
import { getClusterState } from "./cluster_state.ts";

export const ONGOING = "Ongoing";

/** The states in which a transaction holds back the last stable offset. */
const OPEN_STATES = [ONGOING, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

/** The maximum number of transactional IDs per DescribeTransactions request. */
const DESCRIBED_MAX = 500;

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
  const filters = openMsMin === undefined
    ? {}
    : { stateFilters: OPEN_STATES, durationFilter: openMsMin };
  const responded = new Set<number>();
  const transactions = await nodes.queryAll(async (node) => {
    const { errorCode, transactionStates } = await nodes.withRetries(
      () => cluster.sendToNode(node, ListTransactions, filters),
      ({ errorCode }) => [errorCode],
    );
    requireNoError(errorCode);
    const ids = transactionStates.map(({ transactionalId }) => transactionalId)
      .filter((id) => onlyId === undefined || id === onlyId);
    const found = await describeTransactions(serviceHost, cluster, node, ids);
    responded.add(node.id);
    return found.map((transaction) => ({ transaction, node }));
  });
  const relevant = partitions.filter((_, index) =>
    onlyId === undefined || index === hashOf(onlyId) % partitions.length
  );
  return { transactions, unavailable: unavailableCoordinators(relevant, responded) };
}

async function describeTransactions(
  serviceHost: ServiceHost,
  cluster: ClusterClient,
  coordinator: Node,
  ids: readonly string[],
): Promise<Transaction[]> {
  const found: Transaction[] = [];
  for (let i = 0; i < ids.length; i += DESCRIBED_MAX) {
    const { transactionStates } = await cluster.sendToNode(coordinator, DescribeTransactions, {
      transactionalIds: ids.slice(i, i + DESCRIBED_MAX),
    });
    for (const each of transactionStates) {
      if (isRetriable(each.errorCode)) requireNoError(each.errorCode);
      // The transactional ID may have expired since it was listed.
      if (each.errorCode !== 0) continue;
      const startedAt = each.transactionStartTimeMs < 0 ? null : each.transactionStartTimeMs;
      found.push({
        transactionalId: each.transactionalId,
        state: each.transactionState,
        coordinator: coordinator.id,
        producerId: String(each.producerId),
        producerEpoch: each.producerEpoch,
        startedAt,
        // The coordinator keeps the start time of a completed transaction, but not its end time.
        durationMs: startedAt === null || !OPEN_STATES.includes(each.transactionState)
          ? null
          : Math.max(0, Math.round(serviceHost.clock.now()) - startedAt),
        timeoutMs: each.transactionTimeoutMs,
        topics: each.topics.map(({ topic, partitions }) => ({
          topic,
          partitions: [...partitions],
        })),
      });
    }
  }
  return found;
}
