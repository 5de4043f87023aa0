/**
 * API 47, OffsetDelete: deletes committed offsets of topics that the group is not subscribed to
 * (KIP-496).
 */
import { resolveDelete } from "../../coordinator/group/offsets/topics.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetDelete } from "../../protocol/messages/47_offset_delete.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { enforcePartitionLimit } from "./shared/atomic_change_limits.ts";

export const offsetDelete = apiHandler({
  api: OffsetDelete,
  async handle(original, context) {
    const { services } = context;
    if (original.groupId === "") return { errorCode: ErrorCode.INVALID_GROUP_ID };
    enforcePartitionLimit(original.topics, context);
    const { request, complete } = resolveDelete(services.image, original);
    const response = await services.groups.write(
      request.groupId,
      (shard) => shard.offsets.deleteOffsets(request),
    );
    return complete(response);
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
