/** The counts and lag of groups of all types, with the metric names of kafka_exporter. */
import type { GroupShard } from "../../../coordinator/group/group_shard.ts";
import { forEachInSteps, type Steps } from "../../../lib/async/steps.ts";
import {
  type Descriptor,
  type Family,
  gauge,
  indexed,
  labels,
  rows,
  single,
} from "../../../metrics/family.ts";
import { findTopics, GroupLags, readEnds, readLags, UNKNOWN_LAG } from "../lag/consumer_lag.ts";
import { lookUpRecords } from "../lag/record_lookups.ts";
import {
  addShareLags,
  findSharePartitions,
  readShareLags,
  type ShareLookup,
} from "../lag/share_lag.ts";
import type { TimeLags, TopicTimeLag } from "../lag/time_lags.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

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
  age: gauge(
    "takhin_consumergroup_lag_seconds",
    "Age of the group's oldest unread data record, by its timestamp; omitted if unknown.",
    ["consumergroup", "topic"],
  ),
  wait: gauge(
    "takhin_consumergroup_wait_seconds",
    "Longest time for which an unread data record has been readable, by the broker's clock.",
    ["consumergroup", "topic"],
  ),
  stalled: gauge(
    "takhin_consumergroup_stalled_seconds",
    "Longest time for which a partition has had an unread data record and an unchanged offset.",
    ["consumergroup", "topic"],
  ),
  idle: gauge(
    "takhin_consumergroup_idle_seconds",
    "Time since the group last committed an offset on the topic or had a subscribed member.",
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

interface GroupSnapshot {
  readonly lags: GroupLags;
  readonly timeLags: readonly TopicTimeLag[];
  /** The number of partitions with committed offsets, including those that were not read. */
  readonly partitionCount: number;
}

async function readGroups(
  view: NodeView,
  shards: readonly GroupShard[],
  selection: Selection,
  times: TimeLags,
): Promise<GroupSnapshot> {
  const { services, services: { scheduler, config, image } } = view;
  const { group, topic } = selection;
  const shared: ShareLookup[] = [];
  const topics = new Set<string>();
  await scheduler.runLater(function* () {
    for (const shard of shards) {
      yield* findSharePartitions(shard, image, selection, shared);
      yield* findTopics(shard, selection, topics);
    }
  }());
  for (const { topicName } of shared) topics.add(topicName);
  const [endsOf] = await Promise.all([readEnds(services, topics), readShareLags(shared, services)]);
  const partitionCount = shards.reduce((sum, { offsets }) => sum + offsets.size, shared.length);
  // With more partitions, the per-partition families would exceed the series limit anyway.
  const withPartitions = group !== null || topic !== null ||
    partitionCount <= config.number("takhin.metrics.series.max");
  const options = { image, endsOf, times, group, topic, withPartitions };
  const lags = new GroupLags();
  times.start();
  const lookups = await scheduler.runLater(function* () {
    for (const shard of shards) yield* readLags(shard, options, lags);
    yield* addShareLags(shared, options, lags);
    return yield* times.lookups();
  }());
  await lookUpRecords(view, lookups);
  const timeLags = await scheduler.runLater(times.finish());
  return {
    lags,
    timeLags,
    partitionCount: withPartitions ? lags.partitions.lags.length : partitionCount,
  };
}

function* stateFamilies(shards: readonly GroupShard[]): Steps<Family[]> {
  const counts = new Map<string, number>();
  for (const { groups } of shards) {
    yield* forEachInSteps(
      groups.all,
      ({ stateName }) => counts.set(stateName, (counts.get(stateName) ?? 0) + 1),
    );
  }
  return [
    single(GROUP_METRICS.count, counts.values().reduce((sum, count) => sum + count, 0)),
    ...STATES.map((state, i) => single(GROUP_STATE_METRICS[i], counts.get(state) ?? 0)),
  ];
}

/** The families that alerts need come first, because the series limit omits the last ones. */
function timeFamilies(lags: readonly TopicTimeLag[], nowMs: number): Family[] {
  const family = (descriptor: Descriptor, secondsOf: (lag: TopicTimeLag) => number) =>
    rows(
      descriptor,
      lags,
      ({ group, topic }) => labels({ consumergroup: group, topic }),
      (lag) => Number.isFinite(secondsOf(lag)) ? secondsOf(lag) : null,
    );
  return [
    family(GROUP_METRICS.idle, ({ activeMs }) => Math.max(0, Math.round(nowMs - activeMs) / 1000)),
    family(GROUP_METRICS.stalled, ({ stalled }) => stalled),
    family(GROUP_METRICS.wait, ({ wait }) => wait),
    family(GROUP_METRICS.age, ({ age }) => age),
  ];
}

/** Returns the per-group families and the per-partition families. */
export async function groupFamilies(
  view: NodeView,
  selection: Selection,
  times: TimeLags,
): Promise<{ sums: Family[]; partitions: Family[] }> {
  const { shards, isComplete } = view.services.groups.loadedShards;
  // While a coordinator is loading, the counts would be too low.
  const hasCounts = isComplete && selection.group === null && selection.topic === null;
  const counts = hasCounts ? await view.services.scheduler.runLater(stateFamilies(shards)) : [];
  if (!selection.showsNames) return { sums: counts, partitions: [] };
  const read = await readGroups(view, shards, selection, times);
  const { lags: { groups, sums, partitions }, partitionCount } = read;
  const partitionLabels = (i: number) =>
    labels({
      consumergroup: partitions.groups[i],
      topic: partitions.topics[i],
      partition: partitions.indexes[i],
    });
  return {
    sums: [
      ...counts,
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
      ...timeFamilies(read.timeLags, times.nowMs),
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
