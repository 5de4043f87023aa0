/** Describes the cluster and its brokers, and unregisters brokers. */
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { UnregisterBroker } from "../../protocol/messages/64_unregister_broker.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

export interface BrokerDescription extends Node {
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
): Promise<{ clusterId: string; controllerId: number; brokers: BrokerDescription[] }> {
  const response = await sendDescribeCluster(cluster, includeFenced);
  requireNoError(response.errorCode, response.errorMessage);
  const brokers = response.brokers
    .map(({ brokerId: id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
    .sort((a, b) => a.id - b.id);
  return { clusterId: response.clusterId, controllerId: response.controllerId, brokers };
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

export async function unregisterBroker(cluster: ClusterClient, brokerId: number): Promise<void> {
  const response = await cluster.request(UnregisterBroker, { brokerId });
  requireNoError(response.errorCode, response.errorMessage);
}
