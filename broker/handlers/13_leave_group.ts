/** API 13, LeaveGroup: removes members from a group, in batches from version 3 on (KIP-345). */
import { ErrorCode } from "../../protocol/errors.ts";
import {
  LeaveGroup,
  type LeaveGroupRequest,
  type LeaveGroupResponse,
} from "../../protocol/messages/13_leave_group.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { originOf } from "./shared/request_origin.ts";

/** A coordinator command cannot yield, so a request with more members is split into several commands. */
const MEMBERS_PER_COMMAND_MAX = 1000;

function leave(request: LeaveGroupRequest, context: RequestContext): Promise<LeaveGroupResponse> {
  return context.services.groups.write(
    request.groupId,
    (shard) => shard.classic.leave(originOf(context), request),
  );
}

async function leaveInSteps(
  request: LeaveGroupRequest,
  context: RequestContext,
): Promise<LeaveGroupResponse> {
  const results: NonNullable<LeaveGroupResponse["members"]>[number][] = [];
  for (let from = 0; from < request.members.length; from += MEMBERS_PER_COMMAND_MAX) {
    const members = request.members.slice(from, from + MEMBERS_PER_COMMAND_MAX);
    const response = await leave({ ...request, members }, context);
    if ((response.errorCode ?? ErrorCode.NONE) !== ErrorCode.NONE) return response;
    results.push(...response.members ?? []);
    await context.services.scheduler.yield();
  }
  return { members: results };
}

export const leaveGroup = apiHandler({
  api: LeaveGroup,
  handle(request, context) {
    const { groupId } = request;
    if (groupId === "") return { errorCode: ErrorCode.INVALID_GROUP_ID };
    return request.members.length > MEMBERS_PER_COMMAND_MAX
      ? leaveInSteps(request, context)
      : leave(request, context);
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
