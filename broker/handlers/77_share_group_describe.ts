/** API 77, ShareGroupDescribe: describes share groups and their members (KIP-932). */
import type { DescribedShareGroup } from "../../coordinator/group/share/share_groups.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { AUTHORIZED_OPERATIONS_OMITTED, GROUP_OPERATIONS } from "./shared/authorized_operations.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { errorFields, requireShareGroups } from "./shared/share_group_errors.ts";

async function describe(
  groupId: string,
  authorizedOperations: number,
  { services }: RequestContext,
): Promise<DescribedShareGroup> {
  if (groupId === "") return { groupId, errorCode: ErrorCode.INVALID_GROUP_ID };
  try {
    const group = await services.groups.readInSteps(
      groupId,
      ({ share }) => share.describe(groupId),
    );
    return group.errorCode === undefined ? { ...group, authorizedOperations } : group;
  } catch (error) {
    return { groupId, ...errorFields(codeOf(error)) };
  }
}

export const shareGroupDescribe = apiHandler({
  api: ShareGroupDescribe,
  async handle({ groupIds, includeAuthorizedOperations }, context) {
    requireShareGroups(context);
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
