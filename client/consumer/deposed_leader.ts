/**
 * Detects a leader that has been replaced without knowing it, because it was paused or is isolated from the
 * controller. It lacks the newest records, and its own metadata still names it as the leader.
 */
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { type ClusterClient, ConnectionError, type Node, type TopicMetadata } from "../cluster.ts";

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
  const request = { topics: [{ name: known.name }], allowAutoTopicCreation: false };
  const informed = Promise.withResolvers<Node>();
  const query = async (node: Node) => {
    try {
      const { topics: [topic] } = await cluster.sendToNode(node, Metadata, request);
      // The epochs of a re-created topic are not comparable.
      if (topic?.topicId === known.topicId && hasLaterEpoch(topic, states)) informed.resolve(node);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
    }
  };
  // All are queried, because some may be isolated together with the leader.
  const queries = (await cluster.nodes()).filter(({ id }) => followers.has(id)).map(query);
  const outcome = Promise.race([informed.promise, Promise.all(queries).then(() => null)]);
  const node = await awaitWithTimeout(cluster.clock, CONFIRMATION_TIMEOUT_MS, outcome);
  if (node === null) return false;
  cluster.prefer(node);
  cluster.invalidateTopic(known.name!);
  return true;
}

function hasLaterEpoch(topic: TopicMetadata, known: TopicMetadata["partitions"]): boolean {
  const epochs = new Map(topic.partitions.map((it) => [it.partitionIndex, it.leaderEpoch]));
  return known.some((it) => (epochs.get(it.partitionIndex) ?? -1) > it.leaderEpoch);
}
