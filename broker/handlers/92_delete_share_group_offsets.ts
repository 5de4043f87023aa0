/** API 92, DeleteShareGroupOffsets: deletes an empty share group's state for some topics (KIP-932). */
import { forEachInSteps } from "../../lib/async/steps.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  DeleteShareGroupOffsets,
  type DeleteShareGroupOffsetsResponse,
} from "../../protocol/messages/92_delete_share_group_offsets.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { detailOf, errorFields, requireShareGroups } from "./shared/share_group_errors.ts";

type TopicResponse = NonNullable<DeleteShareGroupOffsetsResponse["responses"]>[number];

const UNKNOWN_TOPIC = errorFields(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
const NO_STATE = errorFields(
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  "There is no offset information to delete.",
);

export const deleteShareGroupOffsets = apiHandler({
  api: DeleteShareGroupOffsets,
  async handle({ groupId, topics }, context) {
    requireShareGroups(context);
    if (groupId === "") throw new KafkaError("INVALID_GROUP_ID");
    const { image: { topicsByName }, groups } = context.services;
    const topicIds = new Set<string>();
    await inSteps(
      context,
      forEachInSteps(topics, ({ topicName }) => {
        const topic = topicsByName.get(topicName);
        if (topic !== undefined) topicIds.add(topic.id);
      }),
    );
    const results = await groups.share.deleteOffsets(groupId, topicIds);
    // Kafka lists no topics for a group that never had state.
    if (results === null) return { responses: [] };
    const deleted = new Map<string, TopicResponse>();
    const failed: TopicResponse[] = [];
    await inSteps(
      context,
      forEachInSteps(topics, ({ topicName }) => {
        const topicId = topicsByName.get(topicName)?.id;
        if (topicId === undefined) return failed.push({ topicName, ...UNKNOWN_TOPIC });
        const error = results.get(topicId);
        if (error === undefined) failed.push({ topicName, ...NO_STATE });
        else if (error === null) deleted.set(topicId, { topicName, topicId });
        else failed.push({ topicName, topicId, ...errorFields(error.code) });
      }),
    );
    return { responses: [...deleted.values(), ...failed] };
  },
  failed: (failure) => errorFields(failure.code, detailOf(failure)),
});
