/** The offsets from which one group's lag is measured, in the topics that the caller may describe. */
import { partitionName, type PartitionOffset } from "../../../../client/admin/group_offsets.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import type { CommittedTopic } from "./group_offsets.ts";
import { withSinkStarts } from "./sink_groups.ts";

export interface GroupPositions {
  readonly byTopic: readonly CommittedTopic[];
  /** Keyed by `partitionName`. */
  readonly byPartition: ReadonlyMap<string, PartitionOffset>;
}

export async function groupPositions(
  { serviceHost, caller }: CallerContext,
  groupId: string,
  committed: Iterable<PartitionOffset>,
): Promise<GroupPositions> {
  const topics = Array.from(Map.groupBy(committed, ({ topic }) => topic), ([topic, ofTopic]) => ({
    groupId,
    topic,
    partitions: ofTopic.map(({ partition }) => partition),
    offsets: ofTopic.map(({ offset }) => offset),
  }));
  const { nodes } = getClusterState(serviceHost);
  const all = await withSinkStarts(serviceHost, nodes, new Map([[groupId, topics]]));
  const canDescribe = serviceHost.describeFilter(caller, "TOPIC");
  const byTopic = all.get(groupId)!.filter(({ topic }) => canDescribe(topic));
  const byPartition = new Map<string, PartitionOffset>();
  for (const { topic, partitions, offsets } of byTopic) {
    for (const [i, partition] of partitions.entries()) {
      byPartition.set(partitionName(topic, partition), { topic, partition, offset: offsets[i] });
    }
  }
  return { byTopic, byPartition };
}
