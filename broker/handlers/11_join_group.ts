/**
 * API 11, JoinGroup: a member joins a group, or rejoins it during a rebalance (KIP-345, KIP-394,
 * KIP-814).
 */
import { joinResponseOfVersion } from "../../coordinator/group/classic/responses.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { JoinGroup, type JoinGroupResponse } from "../../protocol/messages/11_join_group.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { originOf, topicAccessOf } from "./shared/request_origin.ts";

/** Clients offer a few protocols. The coordinator compares those of all members without yielding. */
const PROTOCOLS_MAX = 100;

export const joinGroup = apiHandler({
  api: JoinGroup,
  handle(request, context) {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const { groups } = context.services;
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = groups.settings;
    const errorResponse = (errorCode: number) =>
      joinResponseOfVersion({ memberId, errorCode }, context.version);
    if (groupId === "") return errorResponse(ErrorCode.INVALID_GROUP_ID);
    if (request.protocols.length > PROTOCOLS_MAX) return errorResponse(ErrorCode.INVALID_REQUEST);
    if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs) {
      return errorResponse(ErrorCode.INVALID_SESSION_TIMEOUT);
    }
    const origin = { ...originOf(context), topicAccess: topicAccessOf(context) };
    return new Promise<JoinGroupResponse>((resolve, reject) => {
      groups.write(groupId, (shard) => shard.classic.join(origin, request, resolve))
        .catch(reject);
    });
  },
  failed({ code: errorCode }, _request, { version }) {
    return joinResponseOfVersion({ errorCode }, version);
  },
});
