/** API 42, DeleteGroups: deletes empty groups and their offsets or share state (KIP-229). */
import { setInSteps } from "../../lib/async/steps.ts";
import { codeOf, KafkaError } from "../../protocol/errors.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";

async function deleteGroup(groupId: string, { services }: RequestContext) {
  try {
    const { groups } = services;
    const results = await groups.write(
      groupId,
      (shard) =>
        shard.groups.find(groupId)?.kind === "share"
          ? { records: [], response: null }
          : shard.delete([groupId]),
    );
    return results?.[0] ?? { groupId, errorCode: await groups.share.deleteGroup(groupId) };
  } catch (error) {
    const hasRemedy = error instanceof KafkaError && error.errorName === "POLICY_VIOLATION";
    return { groupId, errorCode: codeOf(error), errorMessage: hasRemedy ? error.message : null };
  }
}

export const deleteGroups = apiHandler({
  api: DeleteGroups,
  async handle({ groupsNames }, context) {
    const groupIds = [...await inSteps(context, setInSteps(groupsNames))];
    return { results: await mapAsyncInSteps(context, groupIds, (id) => deleteGroup(id, context)) };
  },
  failed({ code: errorCode }, { groupsNames }) {
    return { results: groupsNames.map((groupId) => ({ groupId, errorCode })) };
  },
});
