/** Describes all consumer groups, using batched requests to each broker. */
import { chunks } from "../../lib/collections/chunks.ts";
import { isRetriable } from "../../protocol/errors.ts";
import {
  coordinatorsUnavailableError,
  ifAvailable,
  type MonitoredCluster,
  unavailableCoordinators,
} from "../availability.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import {
  classicDescription,
  classicGroupsOn,
  consumerDescription,
  consumerGroupsOn,
  type GroupDescription,
  isGroupNotFound,
  listGroupsOn,
} from "./groups.ts";

const GROUPS_PER_REQUEST = 200;

/**
 * The protocol types of consumer groups. It is empty for a group that only has committed offsets.
 */
const PROTOCOL_TYPES: readonly string[] = ["consumer", ""];

async function describeGroupsOnBroker(
  cluster: ClusterClient,
  node: Node,
): Promise<GroupDescription[]> {
  const listed = await listGroupsOn(cluster, node);
  requireNoError(listed.errorCode);
  const ids = Map.groupBy(
    listed.groups.filter(({ protocolType }) => PROTOCOL_TYPES.includes(protocolType)),
    ({ type }) => type,
  );
  const idBatches = (type: string) =>
    chunks((ids.get(type) ?? []).map(({ groupId }) => groupId), GROUPS_PER_REQUEST);
  const groups: GroupDescription[] = [];
  for (const groupIds of idBatches("Consumer")) {
    const found = (await consumerGroupsOn(cluster, node, groupIds)).filter(isDescribed);
    groups.push(...found.map((group) => consumerDescription(group, node)));
  }
  for (const classicIds of idBatches("Classic")) {
    const found = (await classicGroupsOn(cluster, node, classicIds))
      .filter((group) => isDescribed(group) && !isGroupNotFound(group));
    groups.push(...found.map((group) => classicDescription(group, node)));
  }
  return groups;
}

/** A group that was deleted or is hidden is omitted, but an unavailable one fails the list. */
function isDescribed({ errorCode }: { readonly errorCode: number }): boolean {
  if (isRetriable(errorCode)) requireNoError(errorCode);
  return errorCode === 0;
}

/**
 * Returns the groups sorted by ID. The caller passes the partitions of the offsets topic, because
 * the principal may not be allowed to describe it. Throws COORDINATOR_NOT_AVAILABLE if some groups
 * are missing.
 */
export async function describeAllGroups(
  { cluster, monitor }: MonitoredCluster,
  offsetsPartitions: Parameters<typeof unavailableCoordinators>[0],
): Promise<GroupDescription[]> {
  const nodes = await cluster.nodes();
  const lists = await Promise.all(
    nodes.map((node) =>
      ifAvailable(monitor.read(node, () => describeGroupsOnBroker(cluster, node)))
    ),
  );
  const responded = new Set(nodes.filter((_, i) => lists[i] !== null).map(({ id }) => id));
  const unavailable = unavailableCoordinators(offsetsPartitions, responded);
  if (unavailable.length > 0) throw coordinatorsUnavailableError(unavailable);
  return lists.flatMap((groups) => groups ?? []).sort((a, b) => a.groupId < b.groupId ? -1 : 1);
}
