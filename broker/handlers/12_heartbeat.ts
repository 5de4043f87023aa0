/**
 * API 12, Heartbeat: keeps the session of a classic group member alive, and notifies it of a
 * rebalance.
 */
import { ErrorCode } from "../../protocol/errors.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { originOf } from "./shared/request_origin.ts";

export const heartbeat = apiHandler({
  api: Heartbeat,
  handle(request, context) {
    const { groupId } = request;
    if (groupId === "") return { errorCode: ErrorCode.INVALID_GROUP_ID };
    return context.services.groups.write(
      groupId,
      (shard) => shard.classic.heartbeat(originOf(context), request),
    );
  },
  failed({ code }) {
    // Report no error while the group is loading: the members' sessions restart once it has loaded.
    return { errorCode: code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : code };
  },
});
