/** API 79, ShareAcknowledge: accepts, releases, rejects or renews acquired records (KIP-932, KIP-1222). */
import type { Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  ShareAcknowledge,
  type ShareAcknowledgeResponse,
} from "../../protocol/messages/79_share_acknowledge.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSharedSteps } from "../dispatch/incremental.ts";
import { acknowledge, type AcknowledgeResult } from "../share/leader/acknowledge.ts";
import { PartitionChecks, plainError, requireMember } from "../share/leader/request_checks.ts";
import { ShareResponse } from "../share/leader/responses.ts";

function* buildResponse(
  results: readonly AcknowledgeResult[],
  groupId: string,
  context: RequestContext,
): Steps<ShareAcknowledgeResponse> {
  const response = new ShareResponse(
    context,
    (partitionIndex) => ({ partitionIndex, ...plainError(ErrorCode.NONE) }),
  );
  for (const { topicId, index, errorCode, errorMessage } of results) {
    const data = response.at(topicId, index);
    if (errorCode !== ErrorCode.NONE) {
      data.errorCode = errorCode;
      data.errorMessage = errorMessage;
      response.addLeaderHint(topicId, data, errorCode);
    }
    yield;
  }
  return response.finish(context.services.shareLeader.environment.configOf(groupId).lockDurationMs);
}

export const shareAcknowledge = apiHandler({
  api: ShareAcknowledge,
  async handle(request, context) {
    const { groupId, memberId } = requireMember(request, context);
    const { sessions } = context.services.shareLeader;
    const session = sessions.resume(groupId, memberId, request.shareSessionEpoch);
    const checks = new PartitionChecks(ShareAcknowledge.name, context);
    const results = await acknowledge(request, session, checks, context);
    return inSharedSteps(context, buildResponse(results, groupId, context));
  },
  failed: ({ code }) => ({ errorCode: code }),
});
