/**
 * API 16, ListGroups: lists the groups that this broker coordinates (filters: KIP-518, KIP-848).
 */
import { groupFilter } from "../../coordinator/group/group_filter.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";

export const listGroups = apiHandler({
  api: ListGroups,
  async handle({ statesFilter, typesFilter }, context) {
    const filter = await inSteps(context, groupFilter(statesFilter, typesFilter));
    const found = await context.services.groups.readAll((shard) => shard.list(filter));
    return { groups: found.flat() };
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
