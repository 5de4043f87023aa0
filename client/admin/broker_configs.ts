/** Lists brokers, and reads and changes their configs (KIP-226), using only Kafka's admin requests. */
import { KafkaError } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

const BROKER_RESOURCE = 4;
const Operation = { SET: 0, DELETE: 1 } as const;

/** Where a value comes from, in decreasing precedence. `static` is the broker's own configuration. */
export type BrokerConfigSource = "broker" | "cluster" | "static" | "default" | "unknown";

const SOURCES: Readonly<Record<number, BrokerConfigSource>> = {
  2: "broker",
  3: "cluster",
  4: "static",
  5: "default",
};

export interface RegisteredBroker extends Node {
  readonly rack: string | null;
  readonly isFenced: boolean;
}

export interface BrokerConfigEntry {
  readonly name: string;
  /** Null if the key is unset or sensitive. */
  readonly value: string | null;
  readonly source: BrokerConfigSource;
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  readonly documentation: string | null;
}

/** A null value deletes the key. */
export type BrokerConfigChanges = ReadonlyMap<string, string | null>;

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
): Promise<BrokerConfigEntry[]> {
  const request = {
    resources: [{ ...resourceOf(broker), configurationKeys: null }],
    includeDocumentation: true,
  };
  const { results: [result] } =
    await (broker === null
      ? cluster.request(DescribeConfigs, request)
      : cluster.sendToNode(broker, DescribeConfigs, request));
  requireNoError(result.errorCode, result.errorMessage);
  return result.configs.map((
    { name, value, configSource, readOnly, isSensitive, documentation },
  ) => ({
    name,
    value: isSensitive ? null : value,
    source: SOURCES[configSource] ?? "unknown",
    isReadOnly: readOnly,
    isSensitive,
    documentation,
  })).sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Changes one broker, which validates the values itself, or the cluster-wide defaults for null. */
export async function alterBrokerConfigs(
  cluster: ClusterClient,
  broker: Node | null,
  changes: BrokerConfigChanges,
  validateOnly: boolean,
): Promise<void> {
  const configs = Array.from(changes, ([name, value]) => {
    return { name, value, configOperation: value === null ? Operation.DELETE : Operation.SET };
  });
  const request = { resources: [{ ...resourceOf(broker), configs }], validateOnly };
  const { responses: [response] } =
    await (broker === null
      ? cluster.request(IncrementalAlterConfigs, request)
      : cluster.sendToNode(broker, IncrementalAlterConfigs, request));
  requireNoError(response.errorCode, response.errorMessage);
}

function resourceOf(broker: Node | null): { resourceType: number; resourceName: string } {
  return { resourceType: BROKER_RESOURCE, resourceName: broker === null ? "" : String(broker.id) };
}
