/** API 76, ShareGroupHeartbeat: membership and assignment in share groups (KIP-932). */
import { checkShareGroupHeartbeat } from "../../coordinator/group/share/heartbeat.ts";
import { isValidMemberId } from "../../coordinator/group/share/member.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { originOf } from "./shared/request_origin.ts";
import { detailOf, requireShareGroups } from "./shared/share_group_errors.ts";

/** The coordinator changes a subscription without yielding, and stores it in one record. */
const SUBSCRIBED_TOPICS_MAX = 50_000;

export const shareGroupHeartbeat = apiHandler({
  api: ShareGroupHeartbeat,
  handle(request, context) {
    requireShareGroups(context);
    if (!isValidMemberId(request.memberId)) throw new KafkaError("INVALID_REQUEST");
    checkShareGroupHeartbeat(request);
    if ((request.subscribedTopicNames?.length ?? 0) > SUBSCRIBED_TOPICS_MAX) {
      throw new KafkaError(
        "INVALID_REQUEST",
        `A member may subscribe to at most ${SUBSCRIBED_TOPICS_MAX} topics; use several groups.`,
      );
    }
    const { groups, scheduler } = context.services;
    const respond = () => groups.share.heartbeat(originOf(context), request);
    // Members join together, and each assignment is computed without yielding.
    return scheduler.yieldIfDue("burst")?.then(respond) ?? respond();
  },
  failed: (failure) => ({ errorCode: failure.code, errorMessage: detailOf(failure) }),
});
