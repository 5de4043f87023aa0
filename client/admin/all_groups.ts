/** Lists and describes the groups of all coordinators, using batched requests to each broker. */
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, isRetriable } from "../../protocol/errors.ts";
import {
  coordinatorsUnavailableError,
  ifAvailable,
  type MonitoredCluster,
  unavailableCoordinators,
} from "../availability.ts";
import type { BrokerMonitor } from "../broker_monitor.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import {
  classicDescription,
  classicGroupsOn,
  consumerDescription,
  consumerGroupsOn,
  type GroupDescription,
  type GroupFilter,
  isGroupNotFound,
  type ListedGroup,
  listGroupsOn,
} from "./groups.ts";

/** Importing the name from `config/` would add the broker's configs to `takhin/client`. */
const GROUP_METADATA_TOPIC = "__consumer_offsets";

const GROUPS_PER_REQUEST = 200;

/**
 * The protocol types of consumer groups. It is empty for a group that only has committed offsets.
 */
const PROTOCOL_TYPES: readonly string[] = ["consumer", ""];

export interface GroupListing {
  readonly groups: readonly ListedGroup[];
  /** The broker that listed each group, by group ID. */
  readonly coordinators: ReadonlyMap<string, Node>;
  /** Brokers whose groups are missing. */
  readonly unavailableCoordinators: readonly number[];
  /** False if the offsets topic is missing or hidden from the caller, so that an offline coordinator would go unnoticed. */
  readonly isVerified: boolean;
}

/** Returns the groups of all available coordinators, sorted by ID. Throws `KafkaError`. */
export async function listAvailableGroups(
  cluster: ClusterClient,
  filter: GroupFilter,
  monitor?: BrokerMonitor,
): Promise<GroupListing> {
  // Naming the offsets topic would log a denial for every caller that may not describe it.
  const { brokers, topics } = await cluster.withRetries(() => cluster.metadata(null));
  const responded = new Set<number>();
  const coordinators = new Map<string, Node>();
  const lists = await Promise.all(brokers.map(async ({ nodeId: id, host, port }) => {
    const node = { id, host, port };
    const list = () =>
      cluster.withRetries(async () => {
        const response = await listGroupsOn(cluster, node, filter);
        requireNoError(response.errorCode);
        return response.groups;
      });
    const groups = await ifAvailable(monitor?.read(node, list) ?? list());
    if (groups !== null) responded.add(id);
    for (const { groupId } of groups ?? []) coordinators.set(groupId, node);
    return groups ?? [];
  }));
  const offsetsTopic = topics.find(({ name, errorCode }) =>
    name === GROUP_METADATA_TOPIC && errorCode === ErrorCode.NONE
  );
  // If the placement of the coordinators is unknown, any broker may be one.
  const partitions = offsetsTopic?.partitions
    .map(({ leaderId: leader, replicaNodes: replicas }) => ({ leader, replicas })) ??
    brokers.map(({ nodeId }) => ({ leader: nodeId, replicas: [nodeId] }));
  // While a group moves between coordinators, both may list it.
  const byId = new Map(lists.flat().map((group) => [group.groupId, group]));
  return {
    groups: [...byId.values()].sort((a, b) => a.groupId < b.groupId ? -1 : 1),
    coordinators,
    unavailableCoordinators: unavailableCoordinators(partitions, responded),
    isVerified: offsetsTopic !== undefined,
  };
}

/**
 * Returns the groups of all coordinators, sorted by ID. Throws `KafkaError`:
 * COORDINATOR_NOT_AVAILABLE if some are missing.
 */
export async function listGroups(
  cluster: ClusterClient,
  filter: GroupFilter,
): Promise<readonly ListedGroup[]> {
  const { groups, unavailableCoordinators } = await listAvailableGroups(cluster, filter);
  if (unavailableCoordinators.length === 0) return groups;
  throw coordinatorsUnavailableError(unavailableCoordinators);
}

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
