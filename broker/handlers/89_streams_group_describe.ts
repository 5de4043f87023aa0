/** API 89, StreamsGroupDescribe: describes streams groups, their topologies and members (KIP-1071). */
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  StreamsGroupDescribe,
  type StreamsGroupDescribeResponse,
} from "../../protocol/messages/89_streams_group_describe.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { AUTHORIZED_OPERATIONS_OMITTED, GROUP_OPERATIONS } from "./shared/authorized_operations.ts";

type DescribedGroup = NonNullable<StreamsGroupDescribeResponse["groups"]>[number];

async function describe(
  groupId: string,
  authorizedOperations: number,
  { services }: RequestContext,
): Promise<DescribedGroup> {
  if (groupId === "") return { groupId, errorCode: ErrorCode.INVALID_GROUP_ID };
  try {
    const group = await services.groups.readInSteps(
      groupId,
      (shard) => shard.streams.describe(groupId),
    );
    const { errorCode = ErrorCode.NONE } = group;
    return errorCode === ErrorCode.NONE ? { ...group, authorizedOperations } : group;
  } catch (error) {
    return { groupId, errorCode: codeOf(error) };
  }
}

export const streamsGroupDescribe = apiHandler({
  api: StreamsGroupDescribe,
  async handle({ groupIds, includeAuthorizedOperations }, context) {
    if (!context.services.groups.isStreamsProtocolEnabled) {
      throw new KafkaError("UNSUPPORTED_VERSION");
    }
    await inSteps(context, new ResourceCounter().addAll(groupIds));
    const operations = includeAuthorizedOperations
      ? GROUP_OPERATIONS
      : AUTHORIZED_OPERATIONS_OMITTED;
    return {
      groups: await mapAsyncInSteps(context, groupIds, (id) => describe(id, operations, context)),
    };
  },
  failed({ code: errorCode, message: errorMessage }, { groupIds }) {
    return { groups: groupIds.map((groupId) => ({ groupId, errorCode, errorMessage })) };
  },
});
