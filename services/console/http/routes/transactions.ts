/** Routes for listing and aborting transactions across all coordinators. */
import { z } from "zod";
import type { ServiceHost } from "../../../host.ts";
import { unavailableCoordinators } from "../../../../client/availability.ts";
import type { ClusterClient, Node } from "../../../../client/cluster.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import { isRetriable, KafkaError } from "../../../../protocol/errors.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { DescribeTransactions } from "../../../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import {
  ActivityChangeQuery,
  type Transaction,
  TransactionAborted,
  Transactions,
  TransactionsQuery,
} from "../../api/activity.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { getClusterState } from "../../state/cluster_state.ts";
import { listPage } from "../../state/list_page.ts";
import { operation } from "../operation.ts";

const ONGOING = "Ongoing";

/** The states in which a transaction holds back the last stable offset. */
const OPEN_STATES = [ONGOING, "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

/** The maximum number of transactional IDs per DescribeTransactions request. */
const DESCRIBED_MAX = 500;

interface Listing {
  readonly transactions: readonly { readonly transaction: Transaction; readonly node: Node }[];
  /** Brokers whose transactions are missing. */
  readonly unavailable: number[];
}

/** Lists all transactions, or only the one with `onlyId`. */
async function listTransactions(
  serviceHost: ServiceHost,
  cluster: ClusterClient,
  onlyId?: string,
): Promise<Listing> {
  const { nodes } = getClusterState(serviceHost);
  const partitions = serviceHost.topics.get(TRANSACTION_STATE_TOPIC)?.partitions ?? [];
  const responded = new Set<number>();
  const transactions = await nodes.queryAll(async (node) => {
    const { errorCode, transactionStates } = await nodes.withRetries(
      () => cluster.sendToNode(node, ListTransactions, { stateFilters: [], producerIdFilters: [] }),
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

const list = operation({
  method: "get",
  path: "/transactions",
  tag: "Activity",
  summary: "List transactions",
  role: "view",
  query: TransactionsQuery,
  response: Transactions,
  run: async ({ query }, { serviceHost, cluster }) => {
    const { q = "", sort = "transactionalId", limit = PAGE_LIMIT, after } = query;
    const { transactions, unavailable } = await listTransactions(serviceHost, cluster);
    const all = transactions.map(({ transaction }) => transaction);
    const page = await listPage(serviceHost, all, {
      q,
      order: query.order ?? (sort === "durationMs" ? "desc" : "asc"),
      limit,
      after,
      textOf: ({ transactionalId }) => transactionalId,
      nameOf: ({ transactionalId }) => transactionalId,
      valueOf: (transaction) => transaction[sort],
    });
    return { ...page, unavailableCoordinators: unavailable };
  },
});

const abort = operation({
  method: "delete",
  path: "/transactions/{transactionalId}",
  tag: "Activity",
  summary: "Abort an open transaction",
  description: "Fences the producer, so its next request fails.",
  role: "admin",
  params: z.object({ transactionalId: z.string().min(1).max(1_000) }),
  query: ActivityChangeQuery,
  response: TransactionAborted,
  run: async (
    { params, query: { dryRun = false } },
    { serviceHost, caller, cluster },
  ) => {
    const { transactionalId } = params;
    const { transactions: [found], unavailable } = await listTransactions(
      serviceHost,
      cluster,
      transactionalId,
    );
    if (found === undefined && unavailable.length > 0) {
      const message = `The transaction coordinator of "${transactionalId}" is unavailable`;
      throw new KafkaError("COORDINATOR_NOT_AVAILABLE", message);
    }
    if (found === undefined) {
      const message = `Transactional ID ${transactionalId} not found`;
      throw new KafkaError("TRANSACTIONAL_ID_NOT_FOUND", message);
    }
    const { transaction, node } = found;
    if (transaction.state !== ONGOING) {
      const message =
        `${transactionalId} has no open transaction; its state is ${transaction.state}`;
      throw new KafkaError("INVALID_TXN_STATE", message);
    }
    if (!dryRun) {
      // Like Kafka's `Admin.fenceProducers`: InitProducerId bumps the epoch, which aborts the open
      // transaction.
      await cluster.withRetries(async () => {
        const { errorCode } = await cluster.sendToNode(node, InitProducerId, {
          transactionalId,
          transactionTimeoutMs: transaction.timeoutMs!,
        });
        requireNoError(errorCode);
      });
      serviceHost.auditOf(caller).changed("AbortTransaction", { transactionalId });
    }
    return { dryRun, warnings: [], transaction };
  },
});

export const TRANSACTION_OPERATIONS = [list, abort];
