/**
 * API 50, DescribeUserScramCredentials: returns mechanisms and iteration counts, never the secrets
 * (KIP-554).
 */
import { describeScramCredentials } from "../../cluster/image/describe_scram_credentials.ts";
import { errorMessage } from "../../protocol/errors.ts";
import {
  DescribeUserScramCredentials,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";

export const describeUserScramCredentials = apiHandler({
  api: DescribeUserScramCredentials,
  handle: (request, context) =>
    inSteps(context, describeScramCredentials(request, context.services.image)),
  failed({ code, message }, { users }) {
    const error = { errorCode: code, errorMessage: message ?? errorMessage(code) };
    return { ...error, results: (users ?? []).map(() => ({ user: "", ...error })) };
  },
});
