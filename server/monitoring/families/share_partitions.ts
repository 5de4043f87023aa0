/** The share sessions and share-partitions of a partition leader (KIP-1103). */
import type { TopicShareStats } from "../../../broker/share/leader/stats.ts";
import { AcknowledgeType } from "../../../coordinator/share/partition/acknowledgements.ts";
import type { SharePartition } from "../../../coordinator/share/partition/share_partition.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
  single,
  summary,
} from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";
import { summaryFamily } from "./durations.ts";

const NODE_METRICS = {
  sessions: gauge("kafka_server_sharesessioncache_sharesessionscount", "Open share sessions."),
  sessionPartitions: gauge(
    "kafka_server_sharesessioncache_sharepartitionscount",
    "Partitions in all share sessions.",
  ),
  loaded: gauge("takhin_share_partitions_loaded", "Share-partitions that are loaded or loading."),
  waiting: gauge("takhin_share_fetches_waiting", "ShareFetch requests that wait for records."),
  acknowledgements: counter(
    "kafka_server_sharegroupmetrics_recordacknowledgements_total",
    "Records that were acknowledged, by type.",
    ["ackType"],
  ),
  loadTime: summary(
    "kafka_server_sharegroupmetrics_partitionloadtimems",
    "Time to load a share-partition, in milliseconds.",
  ),
};

const ACK_TYPES = Object.entries({
  Accept: AcknowledgeType.ACCEPT,
  Release: AcknowledgeType.RELEASE,
  Reject: AcknowledgeType.REJECT,
  Renew: AcknowledgeType.RENEW,
});

const topicCounter = (name: string, help: string) =>
  counter(`kafka_server_brokertopicmetrics_${name}requests_total`, help, ["topic"]);

const TOPIC_COUNTERS: readonly (readonly [keyof TopicShareStats, Descriptor])[] = [
  ["fetches", topicCounter("totalsharefetch", "Share fetches, counted per partition.")],
  ["failedFetches", topicCounter("failedsharefetch", "Share fetches that failed.")],
  [
    "acknowledgements",
    topicCounter("totalshareacknowledgement", "Acknowledgements, counted per partition."),
  ],
  [
    "failedAcknowledgements",
    topicCounter("failedshareacknowledgement", "Acknowledgements that failed."),
  ],
];

const PREFIX = "kafka_server_sharepartitionmetrics_";
const LABELS = ["group", "topic", "partition"];

const PARTITION_METRICS: readonly (readonly [Descriptor, (loaded: SharePartition) => number])[] = [
  [
    gauge(
      `${PREFIX}inflightmessagecount`,
      "Offsets from the start offset to the highest acquired offset.",
      LABELS,
    ),
    ({ states }) => states.endOffset - states.startOffset,
  ],
  [
    counter(
      `${PREFIX}acquisitionlocktimeout_total`,
      "Records whose lock has expired since the share-partition was loaded.",
      LABELS,
    ),
    ({ lockTimeouts }) => lockTimeouts,
  ],
  [
    gauge("takhin_share_partition_acquired_records", "Records that members have locked.", LABELS),
    ({ states }) => states.acquiredCount,
  ],
  [
    gauge(
      "takhin_share_partition_archiving_records",
      "Records that wait to be written to the dead-letter topic.",
      LABELS,
    ),
    ({ states }) => states.archivingCount,
  ],
];

export const SHARE_LEADER_METRICS: readonly Descriptor[] = [
  ...Object.values(NODE_METRICS),
  ...TOPIC_COUNTERS.map(([, descriptor]) => descriptor),
  ...PARTITION_METRICS.map(([descriptor]) => descriptor),
];

/** Returns the families of the node and its topics. There are none until a share consumer has fetched. */
export function shareLeaderFamilies(
  { services: { shareLeader } }: NodeView,
  { topic: only, group, showsNames }: Selection,
): Family[] {
  const { sessions, partitions, waiting, environment: { stats } } = shareLeader;
  if (stats.loadTimes === null || (group !== null && only === null)) return [];
  const topics = [...showsNames ? stats.topics : []].filter(([name]) => (only ?? name) === name);
  const families = TOPIC_COUNTERS.map(([kind, descriptor]) =>
    rows(descriptor, topics, ([topic]) => labels({ topic }), ([, counts]) => counts[kind])
  );
  if (only !== null) return families;
  return [
    single(NODE_METRICS.sessions, sessions.size),
    single(NODE_METRICS.sessionPartitions, sessions.partitionCount),
    single(NODE_METRICS.loaded, partitions.size),
    single(NODE_METRICS.waiting, waiting.size),
    rows(
      NODE_METRICS.acknowledgements,
      ACK_TYPES,
      ([ackType]) => labels({ ackType }),
      ([, type]) => stats.acknowledged[type],
    ),
    summaryFamily(NODE_METRICS.loadTime, [{ labels: {}, durations: stats.loadTimes }]),
    ...families,
  ];
}

export function* sharePartitionFamilies(
  { services: { shareLeader } }: NodeView,
  selection: Selection,
): Steps<Family[]> {
  const selected: { readonly topic: string; readonly loaded: SharePartition }[] = [];
  for (const { loaded, key: { groupId }, partition: { topic } } of shareLeader.partitions.all()) {
    const isSelected = (selection.group ?? groupId) === groupId &&
      (selection.topic ?? topic) === topic;
    if (isSelected && loaded !== null) selected.push({ topic, loaded });
    yield;
  }
  return PARTITION_METRICS.map(([descriptor, valueOf]) =>
    rows(
      descriptor,
      selected,
      ({ topic, loaded: { key } }) =>
        labels({ group: key.groupId, topic, partition: key.partition }),
      ({ loaded }) => valueOf(loaded),
    )
  );
}
