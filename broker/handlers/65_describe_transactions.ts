/**
 * API 65, DescribeTransactions (KIP-664): describes transactional IDs that this broker coordinates.
 */
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";

export const describeTransactions = apiHandler({
  api: DescribeTransactions,
  async handle({ transactionalIds }, context) {
    const { transactions } = context.services;
    await inSteps(context, new ResourceCounter().addAll(transactionalIds));
    const transactionStates = await mapAsyncInSteps(
      context,
      transactionalIds,
      async (transactionalId) =>
        transactionalId === ""
          ? { errorCode: ErrorCode.INVALID_REQUEST, transactionalId }
          : await transactions.describe(transactionalId),
    );
    return { transactionStates };
  },
  failed({ code: errorCode }, { transactionalIds }) {
    const transactionStates = transactionalIds.map((transactionalId) => ({
      errorCode,
      transactionalId,
    }));
    return { transactionStates };
  },
});
