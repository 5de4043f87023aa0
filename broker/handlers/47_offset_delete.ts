/** API 47, OffsetDelete: single committed offsets go, of topics that the group does not read (KIP-496). */
import { resolveDelete } from "../../coordinator/group/offsets/topics.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetDelete } from "../../protocol/messages/47_offset_delete.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { requireBounded } from "./shared/atomic_change_limits.ts";

export const offsetDelete = apiHandler({
  api: OffsetDelete,
  async handle(given, context) {
    const { services } = context;
    if (given.groupId === "") return { errorCode: ErrorCode.INVALID_GROUP_ID };
    requireBounded(given.topics, context);
    const { request, complete } = resolveDelete(services.image, given);
    const answer = await services.groups.write(
      request.groupId,
      (shard) => shard.offsets.deleteOffsets(request),
    );
    return complete(answer);
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
