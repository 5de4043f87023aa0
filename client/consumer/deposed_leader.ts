/**
 * Detects a leader that has been replaced without knowing it, because it was paused or is isolated from the
 * controller. It lacks the newest records, and its own metadata still names it as the leader.
 */
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { type ClusterClient, ConnectionError, type Node, type TopicMetadata } from "../cluster.ts";
import { CONNECT_HEDGE_MS, hedge } from "../hedge.ts";

/** How long the other replicas may take to respond. After that, the leader is trusted, as Kafka's clients do. */
const CONFIRMATION_TIMEOUT_MS = 3_000;

/**
 * Returns whether another replica reports a later leader epoch than `known` for any of the partitions, which have
 * the same leader. If so, the client reloads the topic's metadata from that replica.
 */
export async function checkForNewLeader(
  cluster: ClusterClient,
  known: TopicMetadata,
  partitions: readonly number[],
): Promise<boolean> {
  const selected = new Set(partitions);
  const states = known.partitions.filter(({ partitionIndex }) => selected.has(partitionIndex));
  const followers = new Set(
    states.flatMap(({ replicaNodes, leaderId }) => replicaNodes.filter((id) => id !== leaderId)),
  );
  if (followers.size === 0) return false;
  const nodes = (await cluster.nodes()).filter(({ id }) => followers.has(id));
  const request = { topics: [{ name: known.name }], allowAutoTopicCreation: false };
  const query = async (node: Node) => {
    const { topics: [topic] } = await cluster.sendToNode(node, Metadata, request);
    return { node, topic };
  };
  const first = hedge(nodes, query, cluster.clock, CONNECT_HEDGE_MS).catch((error) => {
    if (error instanceof ConnectionError) return null;
    throw error;
  });
  const reply = await awaitWithTimeout(cluster.clock, CONFIRMATION_TIMEOUT_MS, first);
  // The epochs of a re-created topic are not comparable.
  if (reply === null || reply.topic.topicId !== known.topicId) return false;
  const epochs = new Map(reply.topic.partitions.map((it) => [it.partitionIndex, it.leaderEpoch]));
  if (states.every((it) => (epochs.get(it.partitionIndex) ?? -1) <= it.leaderEpoch)) return false;
  cluster.prefer(reply.node);
  cluster.invalidateTopic(known.name!);
  return true;
}
