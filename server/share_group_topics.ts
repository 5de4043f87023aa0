/** Finds the topics that a share group subscribes to or has offsets in, whichever broker coordinates it. */
import { type ClusterClient, requireNoError } from "../client/cluster.ts";
import { ErrorCode } from "../protocol/errors.ts";
import { ShareGroupDescribe } from "../protocol/messages/77_share_group_describe.ts";
import { DescribeShareGroupOffsets } from "../protocol/messages/90_describe_share_group_offsets.ts";

/** It does not retry. Throws `KafkaError` or `ConnectionError`. */
export async function shareGroupTopics(client: ClusterClient, groupId: string): Promise<string[]> {
  const { groups: [group] } = await client.sendToCoordinator(groupId, ShareGroupDescribe, {
    groupIds: [groupId],
  });
  if (group.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) return [];
  requireNoError(group.errorCode, group.errorMessage);
  const { groups: [offsets] } = await client.sendToCoordinator(groupId, DescribeShareGroupOffsets, {
    groups: [{ groupId, topics: null }],
  });
  requireNoError(offsets.errorCode, offsets.errorMessage);
  const subscribed = group.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames);
  return [...new Set([...subscribed, ...offsets.topics.map(({ topicName }) => topicName)])];
}
