/**
 * API 48, DescribeClientQuotas: returns the quotas of the entities that match a filter (KIP-546).
 */
import { describeClientQuotas as describe } from "../../cluster/image/describe_client_quotas.ts";
import { errorMessage } from "../../protocol/errors.ts";
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const describeClientQuotas = apiHandler({
  api: DescribeClientQuotas,
  handle: (request, { services }) => describe(request, services.image),
  failed: ({ code, message }) => ({
    errorCode: code,
    errorMessage: message ?? errorMessage(code),
    entries: null,
  }),
});
