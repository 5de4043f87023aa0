/** The common part of describing consumer, share and streams groups (APIs 69, 77 and 89). */
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../../dispatch/incremental.ts";
import { AUTHORIZED_OPERATIONS_OMITTED, GROUP_OPERATIONS } from "./authorized_operations.ts";
import { ResourceCounter } from "./repeated_resources.ts";

interface Request {
  readonly groupIds: readonly string[];
  readonly includeAuthorizedOperations: boolean;
}

interface ErrorFields {
  readonly errorCode: number;
}

type FailedGroup = ErrorFields & { readonly groupId: string };

/** @param fieldsOf Returns the response fields of a group for which `read` has thrown. */
export async function describeEachGroup<G extends Partial<ErrorFields>>(
  { groupIds, includeAuthorizedOperations }: Request,
  context: RequestContext,
  read: (groupId: string) => Promise<G>,
  fieldsOf: (errorCode: number) => ErrorFields = (errorCode) => ({ errorCode }),
): Promise<(G | FailedGroup)[]> {
  await inSteps(context, new ResourceCounter().addAll(groupIds));
  const authorizedOperations = includeAuthorizedOperations
    ? GROUP_OPERATIONS
    : AUTHORIZED_OPERATIONS_OMITTED;
  return await mapAsyncInSteps(context, groupIds, async (groupId): Promise<G | FailedGroup> => {
    if (groupId === "") return { groupId, errorCode: ErrorCode.INVALID_GROUP_ID };
    try {
      const group = await read(groupId);
      const { errorCode = ErrorCode.NONE } = group;
      return errorCode === ErrorCode.NONE ? { ...group, authorizedOperations } : group;
    } catch (error) {
      return { groupId, ...fieldsOf(codeOf(error)) };
    }
  });
}
