/** API 15, DescribeGroups: describes classic groups and their members. */
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import {
  DescribeGroups,
  type DescribeGroupsResponse,
} from "../../protocol/messages/15_describe_groups.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { AUTHORIZED_OPERATIONS_OMITTED, GROUP_OPERATIONS } from "./shared/authorized_operations.ts";

type DescribedGroup = NonNullable<DescribeGroupsResponse["groups"]>[number];

async function describe(
  groupId: string,
  authorizedOperations: number,
  { services, version }: RequestContext,
): Promise<DescribedGroup> {
  try {
    const group = await services.groups.read(
      groupId,
      (shard) => shard.classic.describe(groupId, version),
    );
    const { errorCode = ErrorCode.NONE } = group;
    return errorCode === ErrorCode.NONE ? { ...group, authorizedOperations } : group;
  } catch (error) {
    return { groupId, errorCode: codeOf(error) };
  }
}

export const describeGroups = apiHandler({
  api: DescribeGroups,
  async handle({ groups, includeAuthorizedOperations }, context) {
    await inSteps(context, new ResourceCounter().addAll(groups));
    const operations = includeAuthorizedOperations
      ? GROUP_OPERATIONS
      : AUTHORIZED_OPERATIONS_OMITTED;
    return {
      groups: await mapAsyncInSteps(context, groups, (id) => describe(id, operations, context)),
    };
  },
  failed({ code: errorCode }, { groups }) {
    return { groups: groups.map((groupId) => ({ groupId, errorCode })) };
  },
});
