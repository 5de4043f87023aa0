/** The producers of the availability benchmark and their topics, which have one partition each. */
import type { Configs } from "../brokers/broker.ts";

export const NODE_IDS: readonly number[] = [1, 2, 3];

export const CLIENTS = ["librdkafka", "Java"] as const;
export type Client = typeof CLIENTS[number];

/** Small segments make every period include segment rolls. */
const SEGMENT_BYTES = 1 << 20;
export const MIN_ISR: Configs = { "min.insync.replicas": "2" };

/** The load on one partition. */
export interface Pace {
  readonly recordsPerSecond: number;
  readonly recordBytes: number;
}

export const MAIN_PACE: Pace = { recordsPerSecond: 25, recordBytes: 1000 };
/** It adds little to the traffic that the slow link must carry. */
export const LIGHT_PACE: Pace = { recordsPerSecond: 10, recordBytes: 100 };

export interface Topic {
  readonly name: string;
  /** The preferred leader is first. */
  readonly replicas: readonly [readonly number[]];
  readonly configs: Configs;
}

/** What one producer writes. */
export interface Workload {
  readonly label: string;
  readonly client: Client;
  readonly pace: Pace;
  readonly topics: readonly Topic[];
}

/** Returns a replica on every node. Consecutive indexes have consecutive preferred leaders. */
export const replicasOf = (index: number): number[] =>
  NODE_IDS.map((_, i) => NODE_IDS[(index + i) % NODE_IDS.length]);

/** Each node is the preferred leader of one topic, in the order of `NODE_IDS`. */
export function topicPerNode(prefix: string, configs: Configs = {}): Topic[] {
  return NODE_IDS.map((id, i) => ({
    name: `${prefix}-${id}`,
    replicas: [replicasOf(i)],
    configs: { "segment.bytes": `${SEGMENT_BYTES}`, ...MIN_ISR, ...configs },
  }));
}

export const topicLedBy = (nodeId: number, topics: readonly Topic[]): Topic =>
  topics[NODE_IDS.indexOf(nodeId)];

export const topicsOf = (workloads: readonly Workload[]): Topic[] =>
  workloads.flatMap(({ topics }) => topics);

export const namesOf = (topics: readonly Topic[]): string[] => topics.map(({ name }) => name);

/** Their producers have a short timeout. The labels name the topics' configs. */
export const MAIN_WORKLOADS: readonly Workload[] = [
  { label: "default configs", topics: topicPerNode("default") },
  { label: "flush.messages=1", topics: topicPerNode("fsync", { "flush.messages": "1" }) },
].map((workload) => ({ ...workload, client: "librdkafka", pace: MAIN_PACE }));

export const DEFAULT_TIMEOUT_WORKLOADS: readonly Workload[] = CLIENTS.map((client) => ({
  label: `${client}'s default timeouts`,
  client,
  pace: LIGHT_PACE,
  topics: topicPerNode(client.toLowerCase()),
}));

/** Several producers write to each, so their records' numbers are not unique. */
export const ONE_PARTITION_TOPICS: readonly Topic[] = topicPerNode("one-partition");

export const TOPICS: readonly Topic[] = [
  ...topicsOf([...MAIN_WORKLOADS, ...DEFAULT_TIMEOUT_WORKLOADS]),
  ...ONE_PARTITION_TOPICS,
];
export const TOPIC_NAMES: readonly string[] = namesOf(TOPICS);
