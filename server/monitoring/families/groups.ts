/** The counts and lag of groups of all types, with the metric names of kafka_exporter. */
import { isReadOnlyCluster } from "../../../cluster/image/read_only_mode.ts";
import type { GroupShard } from "../../../coordinator/group/group_shard.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { type Family, gauge, indexed, labels, rows, single } from "../../../metrics/family.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { findRemote, GroupLags, logsByTopic, readLags, UNKNOWN_LAG } from "../consumer_lag.ts";
import type { NodeView } from "../node_view.ts";
import { fetchRemoteOffsets } from "../../../broker/fetch/remote_offsets.ts";
import type { Selection } from "../selection.ts";
import { addShareLags, findSharePartitions, readShareLags } from "../share_lag.ts";
import type { OffsetLookup } from "../../../broker/handlers/shared/share_group_offsets.ts";

/**
 * The classic group states that Kafka has metrics for. Other states count only toward the total.
 */
const STATES = ["PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty"];

const GROUP_COUNT = "kafka_coordinator_group_groupmetadatamanager_numgroups";

/** One family for each of `STATES`, in the same order. */
export const GROUP_STATE_METRICS = STATES.map((state) =>
  gauge(GROUP_COUNT + state.toLowerCase(), `Number of groups in state ${state}.`)
);

export const GROUP_METRICS = {
  members: gauge("kafka_consumergroup_members", "Number of members in the group.", [
    "consumergroup",
  ]),
  lagSum: gauge(
    "kafka_consumergroup_lag_sum",
    "Consumer lag of the group on the topic, in records.",
    ["consumergroup", "topic"],
  ),
  lagUnknown: gauge(
    "takhin_consumergroup_lag_unknown_partitions",
    "Partitions of a topic for which a group's lag is unknown; omitted if there are none.",
    ["consumergroup", "topic"],
  ),
  lag: gauge("kafka_consumergroup_lag", "Consumer lag of the group on the partition, in records.", [
    "consumergroup",
    "topic",
    "partition",
  ]),
  offset: gauge(
    "kafka_consumergroup_current_offset",
    "Committed offset of the group on the partition, or the start offset of a share group.",
    ["consumergroup", "topic", "partition"],
  ),
  count: gauge(GROUP_COUNT, "Number of groups that this node coordinates."),
};

function* countOffsets({ offsets }: GroupShard): Steps<number> {
  yield;
  return offsets.size;
}

interface GroupSnapshot {
  readonly lags: GroupLags;
  /** The number of partitions with committed offsets, including those that were not read. */
  readonly partitionCount: number;
}

/** Returns null while a coordinator is loading, because partial results would be misleading. */
async function readGroups(
  { services, brokers }: NodeView,
  selection: Selection,
): Promise<GroupSnapshot | null> {
  const { group, topic, showsNames } = selection;
  const { groups, scheduler, config, image } = services;
  try {
    const counts = await groups.readAll(countOffsets);
    const shared: OffsetLookup[] = [];
    if (showsNames) {
      await groups.readAll((shard) => findSharePartitions(shard, image, selection, shared));
      await readShareLags(shared, services);
    }
    const partitionCount = counts.reduce((sum, count) => sum + count, shared.length);
    const isDetail = group !== null || topic !== null;
    // With more partitions, the per-partition families would exceed the series limit anyway.
    const withPartitions = showsNames &&
      (isDetail || partitionCount <= config.number("takhin.metrics.series.max"));
    const logs = await scheduler.run(logsByTopic(services));
    const remote = new Map<string, Set<number>>();
    if (showsNames && (image.brokers.size > 1 || isReadOnlyCluster(image))) {
      await groups.readAll((shard) => findRemote(shard, { logs, group, topic }, remote));
    }
    const ends = await fetchRemoteOffsets(remote, "latest", services, brokers);
    const options = { logs, remoteEnds: ends, group, topic, withPartitions };
    const lags = new GroupLags();
    await groups.readAll((shard) => readLags(shard, options, lags));
    await scheduler.run(addShareLags(shared, withPartitions, lags));
    return { lags, partitionCount: isDetail ? lags.partitions.lags.length : partitionCount };
  } catch (error) {
    if (error instanceof KafkaError) return null;
    throw error;
  }
}

function stateFamilies(states: readonly string[]): Family[] {
  const counts = new Map(STATES.map((state) => [state, 0]));
  for (const state of states) counts.set(state, (counts.get(state) ?? 0) + 1);
  return [
    single(GROUP_METRICS.count, states.length),
    ...STATES.map((state, i) => single(GROUP_STATE_METRICS[i], counts.get(state)!)),
  ];
}

/** Returns the per-group families and the per-partition families. */
export async function groupFamilies(
  view: NodeView,
  selection: Selection,
): Promise<{ sums: Family[]; partitions: Family[] }> {
  const read = await readGroups(view, selection);
  if (read === null) return { sums: [], partitions: [] };
  const { lags: { groups, sums, partitions }, partitionCount } = read;
  if (!selection.showsNames) return { sums: stateFamilies(groups.states), partitions: [] };
  const isAll = selection.group === null && selection.topic === null;
  const partitionLabels = (i: number) =>
    labels({
      consumergroup: partitions.groups[i],
      topic: partitions.topics[i],
      partition: partitions.indexes[i],
    });
  return {
    sums: [
      ...isAll ? stateFamilies(groups.states) : [],
      indexed(
        GROUP_METRICS.members,
        selection.topic === null ? groups.ids.length : 0,
        (i) => labels({ consumergroup: groups.ids[i] }),
        (i) => groups.members[i],
      ),
      indexed(
        GROUP_METRICS.lagSum,
        sums.lags.length,
        (i) => labels({ consumergroup: sums.groups[i], topic: sums.topics[i] }),
        // A partial sum would look like a group that has caught up.
        (i) => sums.unknown[i] > 0 ? null : sums.lags[i],
      ),
      rows(
        GROUP_METRICS.lagUnknown,
        [...sums.unknown.keys().filter((i) => sums.unknown[i] > 0)],
        (i) => labels({ consumergroup: sums.groups[i], topic: sums.topics[i] }),
        (i) => sums.unknown[i],
      ),
    ],
    partitions: [
      indexed(
        GROUP_METRICS.lag,
        partitionCount,
        partitionLabels,
        (i) => partitions.lags[i] === UNKNOWN_LAG ? null : partitions.lags[i],
      ),
      indexed(
        GROUP_METRICS.offset,
        partitionCount,
        partitionLabels,
        (i) => partitions.offsets[i] < 0 ? null : partitions.offsets[i],
      ),
    ],
  };
}
