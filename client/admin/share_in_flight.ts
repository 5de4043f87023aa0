/** Reads a share group's in-flight records from the partition leaders. Only Takhin reports them. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import {
  type InFlightCounts,
  type ReportedRange,
  SHARE_REPORT_KEY,
  type SharePartitionReport,
} from "../../protocol/share_report.ts";
import {
  ascending,
  ifAvailable,
  type MonitoredCluster,
  partitionLeaders,
} from "../availability.ts";
import type { ClusterClient, Node } from "../cluster.ts";
import { partitionName } from "./group_offsets.ts";
import { groupResource, readConfigs } from "./configs.ts";
import { nullOn, viaBroker } from "./requests.ts";
import type { TopicPartition } from "../consumer/fetch.ts";

export type InFlightRange = TopicPartition & ReportedRange;

export interface InFlightRecords {
  /** In the order of the requested partitions, and then by offset. */
  readonly ranges: InFlightRange[];
  /**
   * The current start offset of each loaded share-partition, by `partitionName`. The stored one
   * lags by one acknowledgement.
   */
  readonly startOffsets: ReadonlyMap<string, number>;
  /** By `partitionName`. A partition is absent if its counts are unknown. */
  readonly counts: ReadonlyMap<string, InFlightCounts>;
  /** The partitions whose leader did not report all of their ranges. */
  readonly unknown: { topic: string; partitions: number[] }[];
}

const NONE_IN_FLIGHT: InFlightCounts = { acquired: 0, available: 0, archiving: 0 };

/** The entries of one broker's report, by `partitionName`. */
type BrokerReport = Map<string, SharePartitionReport[]>;

/** Returns null if the broker has no reports. Apache Kafka also requires DescribeConfigs on the group. */
async function requestReport(
  cluster: ClusterClient,
  node: Node,
  groupId: string,
): Promise<BrokerReport | null> {
  const configs = await readConfigs(viaBroker(cluster, node), groupResource(groupId), {
    keys: [SHARE_REPORT_KEY],
  }).catch(nullOn("GROUP_AUTHORIZATION_FAILED"));
  if (configs?.[0]?.name !== SHARE_REPORT_KEY) return null;
  const report: BrokerReport = new Map();
  for (const { name: topic, value } of configs.slice(1)) {
    const entry: SharePartitionReport = parsePlainJson(value!);
    const name = partitionName(topic, entry.partition);
    report.set(name, [...report.get(name) ?? [], entry]);
  }
  return report;
}

/** Needs Describe on the group and the topics. A partition that no consumer fetches has no ranges. */
export async function inFlightRecords(
  { cluster, monitor }: MonitoredCluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<InFlightRecords> {
  const names = [...new Set(partitions.map(({ topic }) => topic))];
  if (names.length === 0) {
    return { ranges: [], startOffsets: new Map(), counts: new Map(), unknown: [] };
  }
  const { leaders, nodes } = await partitionLeaders(cluster, names);
  const reports = new Map<number | undefined, BrokerReport | null>();
  await Promise.all(nodes.map(async (node) => {
    const read = monitor.read(node, () => requestReport(cluster, node, groupId));
    reports.set(node.id, await ifAvailable(read));
  }));
  const ranges: InFlightRange[] = [];
  const startOffsets = new Map<string, number>();
  const counts = new Map<string, InFlightCounts>();
  const incomplete: TopicPartition[] = [];
  for (const { topic, partition } of partitions) {
    const name = partitionName(topic, partition);
    const report = reports.get(leaders.get(name)) ?? null;
    const entries = report?.get(name) ?? [];
    if (report === null || entries[0]?.isComplete === false) incomplete.push({ topic, partition });
    const counted = entries.length === 0 ? NONE_IN_FLIGHT : entries[0].counts;
    if (report !== null && counted !== undefined) counts.set(name, counted);
    for (const entry of entries) {
      if (entry.startOffset !== null) startOffsets.set(name, entry.startOffset);
      for (const range of entry.ranges) ranges.push({ topic, partition, ...range });
    }
  }
  const unknown = [...Map.groupBy(incomplete, ({ topic }) => topic)].map(([topic, each]) => (
    { topic, partitions: ascending(each.map(({ partition }) => partition)) }
  ));
  return { ranges, startOffsets, counts, unknown };
}
