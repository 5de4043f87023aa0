/** Describes the cluster and its brokers, and unregisters brokers. */
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { UnregisterBroker } from "../../protocol/messages/64_unregister_broker.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import { brokerResource, type ConfigEntry, readConfigs } from "./configs.ts";
import { nullOn, viaBroker } from "./requests.ts";

export interface RegisteredBroker extends Node {
  readonly rack: string | null;
  readonly isFenced: boolean;
}

/** Returns the unchecked response, for diagnostics. */
export function sendDescribeCluster(cluster: ClusterClient, includeFencedBrokers = false) {
  return cluster.request(DescribeCluster, { includeFencedBrokers });
}

/** The brokers are sorted by ID. With `includeFenced`, Apache Kafka before 4.0 causes UNSUPPORTED_VERSION. */
export async function describeCluster(
  cluster: ClusterClient,
  { includeFenced = false } = {},
): Promise<{ clusterId: string; controllerId: number; brokers: RegisteredBroker[] }> {
  const response = await sendDescribeCluster(cluster, includeFenced);
  requireNoError(response.errorCode, response.errorMessage);
  const brokers = response.brokers
    .map(({ brokerId: id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
    .sort((a, b) => a.id - b.id);
  return { clusterId: response.clusterId, controllerId: response.controllerId, brokers };
}

/**
 * Like `describeCluster` with `includeFenced`, for any release. Before Kafka 4.0, a broker that is down is known
 * only by its replicas, so its host is empty and its rack is null.
 */
export async function describeClusterWithFenced(
  cluster: ClusterClient,
): ReturnType<typeof describeCluster> {
  const all = await describeCluster(cluster, { includeFenced: true }).catch(
    nullOn("UNSUPPORTED_VERSION"),
  );
  if (all !== null) return all;
  const { brokers, ...rest } = await describeCluster(cluster);
  const { topics } = await cluster.metadata(null);
  const down = new Set(
    topics.flatMap(({ partitions }) => partitions.flatMap((each) => each.replicaNodes)),
  );
  for (const { id } of brokers) down.delete(id);
  for (const id of down) brokers.push({ id, host: "", port: -1, rack: null, isFenced: true });
  return { ...rest, brokers: brokers.sort((a, b) => a.id - b.id) };
}

/** Returns the brokers by ID. Apache Kafka before 4.0 omits the fenced ones. */
export async function registeredBrokers(cluster: ClusterClient): Promise<RegisteredBroker[]> {
  const all = await describeCluster(cluster, { includeFenced: true }).catch(
    nullOn("UNSUPPORTED_VERSION"),
  );
  return (all ?? await describeCluster(cluster)).brokers;
}

/** Returns a broker's effective configs or, for null, the cluster-wide defaults that are set. */
export async function brokerConfigs(
  cluster: ClusterClient,
  broker: Node | null,
): Promise<ConfigEntry[]> {
  const configs = await readConfigs(viaBroker(cluster, broker), brokerResource(broker?.id), {
    includeDocumentation: true,
  });
  return configs.map((each) => each.isSensitive ? { ...each, value: null } : each)
    .sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Returns one broker's view of the given topics, or of all topics if `names` is null. */
export function brokerMetadata(
  cluster: ClusterClient,
  node: Node,
  names: readonly string[] | null,
): ReturnType<ClusterClient["metadata"]> {
  const topics = names && names.map((name) => ({ name }));
  return cluster.sendToNode(node, Metadata, { topics, allowAutoTopicCreation: false });
}

/** Throws UNSUPPORTED_VERSION if `unregisterBroker` would. */
export function requireUnregistration(cluster: ClusterClient): Promise<void> {
  return cluster.requireApi(UnregisterBroker);
}

export async function unregisterBroker(cluster: ClusterClient, brokerId: number): Promise<void> {
  const response = await cluster.request(UnregisterBroker, { brokerId });
  requireNoError(response.errorCode, response.errorMessage);
}
