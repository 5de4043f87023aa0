/** API 77, ShareGroupDescribe: describes share groups and their members (KIP-932). */
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { describeEachGroup } from "./shared/described_groups.ts";
import { errorFields, requireShareGroups } from "./shared/share_group_errors.ts";

export const shareGroupDescribe = apiHandler({
  api: ShareGroupDescribe,
  async handle(request, context) {
    const { groups } = context.services;
    requireShareGroups(context);
    const read = (id: string) => groups.readInSteps(id, ({ share }) => share.describe(id));
    return { groups: await describeEachGroup(request, context, read, errorFields) };
  },
  failed({ code: errorCode, message: errorMessage }, { groupIds }) {
    return { groups: groupIds.map((groupId) => ({ groupId, errorCode, errorMessage })) };
  },
});
