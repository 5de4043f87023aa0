/** Checks permissions for deletions, whose requests cannot be validated without running them (KIP-430). */
import type { GroupDescription } from "../groups.ts";
import { isAuthorized } from "../topics.ts";
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../cluster.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { DescribeGroups } from "../../../protocol/messages/15_describe_groups.ts";
import { ConsumerGroupDescribe } from "../../../protocol/messages/69_consumer_group_describe.ts";
import { ShareGroupDescribe } from "../../../protocol/messages/77_share_group_describe.ts";
import { StreamsGroupDescribe } from "../../../protocol/messages/89_streams_group_describe.ts";
import { AclOperation } from "../../../security/acl.ts";

/** This is only a warning, because brokers do not report the Delete permission on the cluster. */
export function topicPermissionWarnings(topic: TopicMetadata): string[] {
  if (isAuthorized(topic, "DELETE") !== false) return [];
  return [
    "You lack the Delete permission on this topic. The deletion would be denied, unless you have " +
    "that permission on the cluster.",
  ];
}

function describeWithOperations(
  cluster: ClusterClient,
  { groupId, type, coordinator }: GroupDescription,
): Promise<{ groups: { errorCode: number; authorizedOperations: number }[] }> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: true };
  if (type === "Consumer") return cluster.sendToNode(coordinator, ConsumerGroupDescribe, request);
  if (type === "Share") return cluster.sendToNode(coordinator, ShareGroupDescribe, request);
  if (type === "Streams") return cluster.sendToNode(coordinator, StreamsGroupDescribe, request);
  return cluster.sendToNode(coordinator, DescribeGroups, {
    groups: [groupId],
    includeAuthorizedOperations: true,
  });
}

/** Throws the `KafkaError` that the deletion would cause if the caller lacks the Delete permission. */
export async function requireGroupDeletable(
  cluster: ClusterClient,
  group: GroupDescription,
): Promise<void> {
  const { groups: [described] } = await describeWithOperations(cluster, group);
  requireNoError(described.errorCode);
  // A negative value means that the broker omitted the operations.
  const bits = described.authorizedOperations;
  if (bits >= 0 && (bits & (1 << AclOperation.DELETE)) === 0) {
    throw new KafkaError("GROUP_AUTHORIZATION_FAILED");
  }
}
