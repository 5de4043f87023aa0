/** Routes for listing and aborting transactions across all coordinators. */
import { z } from "zod";
import { fenceProducer } from "../../../../client/admin/transactions.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  ActivityChangeQuery,
  TransactionAborted,
  Transactions,
  TransactionsQuery,
} from "../../api/activity.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { listPage } from "../../state/list_page.ts";
import { listTransactions, ONGOING } from "../../state/transactions.ts";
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
    if (transaction.state !== ONGOING) {
      const message =
        `${transactionalId} has no open transaction; its state is ${transaction.state}`;
      throw new KafkaError("INVALID_TXN_STATE", message);
    }
    if (!dryRun) {
      await fenceProducer(cluster, node, transactionalId, transaction.timeoutMs!);
      serviceHost.auditOf(caller).changed("AbortTransaction", { transactionalId });
    }
    return { dryRun, warnings: [], transaction };
  },
});

export const TRANSACTION_OPERATIONS = [list, abort];
