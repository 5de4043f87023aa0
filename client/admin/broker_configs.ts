/** Lists brokers, and reads their configs (KIP-226), using only Kafka's admin requests. */
import { KafkaError } from "../../protocol/errors.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import { brokerResource, type ConfigEntry, readConfigs } from "./configs.ts";
import { viaBroker } from "./requests.ts";

export interface RegisteredBroker extends Node {
  readonly rack: string | null;
  readonly isFenced: boolean;
}

/** Returns the brokers by ID. Apache Kafka before 4.0 omits the fenced ones. */
export async function registeredBrokers(cluster: ClusterClient): Promise<RegisteredBroker[]> {
  const response = await cluster.request(DescribeCluster, { includeFencedBrokers: true })
    .catch((error) => {
      if (!(error instanceof KafkaError) || error.errorName !== "UNSUPPORTED_VERSION") throw error;
      return cluster.request(DescribeCluster, {});
    });
  requireNoError(response.errorCode, response.errorMessage);
  return response.brokers
    .map(({ brokerId: id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
    .sort((a, b) => a.id - b.id);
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
