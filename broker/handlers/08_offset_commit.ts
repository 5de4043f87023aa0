/** API 8, OffsetCommit: commits a group's offsets (by topic ID from version 10 on). */
import { commitFailure } from "../../coordinator/group/offsets/responses.ts";
import { resolveCommit } from "../../coordinator/group/offsets/topics.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  OffsetCommit,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
} from "../../protocol/messages/08_offset_commit.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { originOf } from "./shared/request_origin.ts";
import { enforcePartitionLimit } from "./shared/atomic_change_limits.ts";

async function commit(
  request: OffsetCommitRequest,
  context: RequestContext,
): Promise<OffsetCommitResponse> {
  if (request.topics.length === 0) return {};
  try {
    return await context.services.groups.write(
      request.groupId,
      (shard) => shard.offsets.commit(originOf(context), request),
    );
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return commitFailure(request, error.code);
  }
}

export const offsetCommit = apiHandler({
  api: OffsetCommit,
  async handle(original, context) {
    enforcePartitionLimit(original.topics, context);
    const { request, complete } = resolveCommit(context.services.image, original, context.version);
    return complete(await commit(request, context));
  },
  failed({ code }, request) {
    return commitFailure(request, code);
  },
});
