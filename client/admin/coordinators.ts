/** Finds group and share coordinators, and reads the states that share coordinators store. */
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { ReadShareGroupState } from "../../protocol/messages/84_read_share_group_state.ts";
import { type ClusterClient, isRetriableError, type Node, requireNoError } from "../cluster.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";

/** One of them may be the coordinator, and one may be down. */
const BROKERS_QUERIED_MAX = 3;

/** FindCoordinator's key type for share-partitions. */
const SHARE_KEY = 2;
/** With this leader epoch, a read fences no leader. */
const NO_LEADER_EPOCH = -1;

/**
 * Finds a group's coordinator without trusting a broker that names itself. A deposed coordinator, which was paused or
 * is isolated from the controller, rejects no read until it learns of its successor. A task that started from its
 * outdated offsets would apply committed input again. Throws `KafkaError` or `ConnectionError`; the caller retries.
 */
export async function confirmedCoordinator(cluster: ClusterClient, groupId: string): Promise<Node> {
  const nodes = await cluster.nodes();
  const query = async (node: Node): Promise<Node> => {
    const request = { coordinatorKeys: [groupId] };
    const [{ errorCode, errorMessage, nodeId: id, host, port }] =
      (await cluster.sendToNode(node, FindCoordinator, request)).coordinators;
    requireNoError(errorCode, errorMessage);
    if (id !== node.id || nodes.length === 1) return { id, host, port };
    throw unconfirmed(groupId);
  };
  return await Promise.any(nodes.slice(0, BROKERS_QUERIED_MAX).map(query))
    .catch(({ errors }: AggregateError) => {
      throw errors.find((error) => !isRetriableError(error)) ?? unconfirmed(groupId);
    });
}

function unconfirmed(groupId: string): KafkaError {
  const message = `no other broker confirms the coordinator of group ${groupId}`;
  return new KafkaError("COORDINATOR_NOT_AVAILABLE", message);
}

export interface StoredShareState {
  readonly startOffset: number;
  readonly stateBatches: readonly {
    readonly firstOffset: number;
    readonly lastOffset: number;
    readonly deliveryState: number;
  }[];
}

export interface SharePartition {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The share coordinator's key, which has the topic ID in Kafka's text form. */
export function sharePartitionKey({ groupId, topicId, partition }: SharePartition): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Groups partitions by the ID of their share coordinator, which is -1 if it is unavailable. */
export async function findShareCoordinators(
  cluster: ClusterClient,
  partitions: readonly SharePartition[],
): Promise<Map<number, SharePartition[]>> {
  const request = { keyType: SHARE_KEY, coordinatorKeys: partitions.map(sharePartitionKey) };
  const { coordinators } = await cluster.request(FindCoordinator, request);
  const nodeIds = new Map(coordinators.map(({ key, nodeId }) => [key, nodeId]));
  return Map.groupBy(partitions, (each) => nodeIds.get(sharePartitionKey(each)) ?? -1);
}

/** Omits the states that cannot be read. This requires CLUSTER_ACTION. */
export async function readShareStates(
  cluster: ClusterClient,
  node: Node,
  selected: readonly SharePartition[],
): Promise<(SharePartition & StoredShareState)[]> {
  const states: (SharePartition & StoredShareState)[] = [];
  for (const [groupId, ofGroup] of Map.groupBy(selected, ({ groupId }) => groupId)) {
    const topics = Array.from(Map.groupBy(ofGroup, (each) => each.topicId), ([topicId, same]) => ({
      topicId,
      partitions: same.map(({ partition }) => ({ partition, leaderEpoch: NO_LEADER_EPOCH })),
    }));
    const { results } = await cluster.sendToNode(node, ReadShareGroupState, { groupId, topics });
    for (const { topicId, partitions } of results) {
      for (const { errorCode, ...state } of partitions) {
        if (errorCode === ErrorCode.NONE) states.push({ groupId, topicId, ...state });
      }
    }
  }
  return states;
}
