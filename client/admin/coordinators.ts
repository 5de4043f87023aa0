/** Confirms a group's coordinator with another broker. */
import { KafkaError } from "../../protocol/errors.ts";
import { type ClusterClient, isRetriableError, type Node, requireNoError } from "../cluster.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";

/** One of them may be the coordinator, and one may be down. */
const BROKERS_QUERIED_MAX = 3;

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
