/** Routes for listing and aborting transactions across all coordinators. */
import { z } from "zod";
import {
  abortHangingTransaction,
  findHangingTransactions,
  type OpenTransaction,
} from "../../../../client/admin/hanging_transactions.ts";
import { fenceProducer, requireOngoing } from "../../../../client/admin/transactions.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  ActivityChangeQuery,
  HangingAborted,
  HangingTransactions,
  TransactionAborted,
  Transactions,
  TransactionsQuery,
} from "../../api/activity.ts";
import { Offset, PAGE_LIMIT, PartitionKey, QueryFlag, TopicName } from "../../api/common.ts";
import { getClusterState } from "../../state/cluster_state.ts";
import { listPage } from "../../state/list_page.ts";
import { listTransactions } from "../../state/transactions.ts";
import { operation } from "../operation.ts";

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
      { onlyId: transactionalId },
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
    requireOngoing(transaction);
    if (!dryRun) {
      await fenceProducer(cluster, node, transactionalId, transaction.timeoutMs!);
      serviceHost.auditOf(caller).changed("AbortTransaction", { transactionalId });
    }
    return { dryRun, warnings: [], transaction };
  },
});

function toJson(open: OpenTransaction) {
  return { ...open, startOffset: String(open.startOffset), producerId: String(open.producerId) };
}

const findHanging = operation({
  method: "get",
  path: "/hanging-transactions",
  tag: "Activity",
  summary: "Find open transactions that no coordinator will end",
  description: "The result is conclusive only if `unknown` and `unchecked` are empty.",
  role: "view",
  response: HangingTransactions,
  run: async (_, { serviceHost, cluster }) => {
    const { monitor } = getClusterState(serviceHost).nodes;
    const { hanging, unknown, unchecked } = await findHangingTransactions(cluster, { monitor });
    return { hanging: hanging.map(toJson), unknown: unknown.map(toJson), unchecked };
  },
});

const abortHanging = operation({
  method: "delete",
  path: "/hanging-transactions/{topic}/{partition}/{offset}",
  tag: "Activity",
  summary: "Abort the hanging transaction that starts at an offset",
  description: "`force` also aborts one that is not provably hanging, which can break atomicity.",
  role: "admin",
  params: z.object({ topic: TopicName, partition: PartitionKey, offset: Offset }),
  query: ActivityChangeQuery.extend({ force: QueryFlag.optional() }),
  response: HangingAborted,
  run: async ({ params, query }, { serviceHost, caller, cluster }) => {
    const { dryRun = false, force = false } = query;
    const { monitor } = getClusterState(serviceHost).nodes;
    const { topic, partition, offset } = params;
    const start = { topic, partition: Number(partition), startOffset: Number(offset) };
    const found = await abortHangingTransaction(cluster, start, { dryRun, force, monitor });
    if (!dryRun) serviceHost.auditOf(caller).changed("AbortTransaction", { ...start, force });
    return { dryRun, warnings: [], transaction: toJson(found) };
  },
});

export const TRANSACTION_OPERATIONS = [list, abort, findHanging, abortHanging];
