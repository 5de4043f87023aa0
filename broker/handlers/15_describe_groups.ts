/** API 15, DescribeGroups: describes classic groups and their members. */
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import {
  DescribeGroups,
  type DescribeGroupsResponse,
} from "../../protocol/messages/15_describe_groups.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { askInSteps, inSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { GROUP_OPERATIONS, OPERATIONS_NOT_ASKED } from "./shared/authorized_operations.ts";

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
    const operations = includeAuthorizedOperations ? GROUP_OPERATIONS : OPERATIONS_NOT_ASKED;
    return {
      groups: await askInSteps(context, groups, (id) => describe(id, operations, context)),
    };
  },
  failed({ code: errorCode }, { groups }) {
    return { groups: groups.map((groupId) => ({ groupId, errorCode })) };
  },
});
