/** Topic throughput (`BrokerTopicMetrics` in Kafka) and partition counts. */
import type { TopicImage } from "../../../cluster/image/metadata_image.ts";
import { NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import type { TopicTraffic, TrafficKind } from "../../../metrics/topic_traffic.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

const PREFIX = "kafka_server_brokertopicmetrics_";

/** Each has one series per topic, and an unlabeled series for the total. */
const COUNTERS: readonly (readonly [kind: TrafficKind, name: string, help: string])[] = [
  ["records", "messagesin", "Records appended."],
  ["bytesIn", "bytesin", "Bytes of record batches appended."],
  ["bytesOut", "bytesout", "Bytes of records sent to consumers."],
  ["bytesRejected", "bytesrejected", "Bytes of record batches rejected as too large."],
  ["produced", "totalproducerequests", "Produce requests, counted per partition."],
  ["fetched", "totalfetchrequests", "Fetch requests, counted per partition."],
  ["produceFailed", "failedproducerequests", "Appends that failed unexpectedly."],
  ["fetchFailed", "failedfetchrequests", "Reads that failed unexpectedly."],
];

/** Kafka reports only totals for these. */
const TOTALS: readonly (readonly [kind: TrafficKind, name: string, help: string])[] = [
  ["replicationBytesIn", "replicationbytesin", "Bytes of records fetched from leaders."],
  ["replicationBytesOut", "replicationbytesout", "Bytes of records sent to followers."],
];

interface Row {
  readonly labels: string;
  readonly traffic: TopicTraffic;
}

export function* trafficFamilies(
  { services: { counts: { topics } } }: NodeView,
  { topic: only, showsNames }: Selection,
): Steps<Family[]> {
  const all: Row[] = only === null ? [{ labels: "", traffic: topics.total }] : [];
  for (const [topic, traffic] of showsNames ? topics.all : []) {
    const isSelected = only === null || topic === only;
    if (isSelected && traffic.hasAny) all.push({ labels: labels({ topic }), traffic });
    yield;
  }
  const families = COUNTERS.map(([kind, name, help]) => {
    const named = { name: `${PREFIX}${name}_total`, type: "counter", help } as const;
    return rows(named, all, (row) => row.labels, ({ traffic }) => traffic.value(kind));
  });
  if (only !== null) return families;
  const totals = TOTALS.map(([kind, name, help]) =>
    single("counter", `${PREFIX}${name}_total`, help, topics.total.value(kind))
  );
  const conversions = ["produce", "fetch"].map((direction) =>
    single(
      "counter",
      `${PREFIX}${direction}messageconversions_total`,
      "Record format conversions. Always 0, because only one format is supported.",
      0,
    )
  );
  return [...families, ...totals, ...conversions];
}

/**
 * Exactly one node reports topic-level metrics: the leader of the topic's first partition that has
 * one.
 */
function isReportedBy(nodeId: number, { partitions }: TopicImage): boolean {
  return partitions.find(({ leader }) => leader !== NO_LEADER)?.leader === nodeId;
}

export function* topicFamilies(
  { services: { image, nodeId } }: NodeView,
  { topic: only }: Selection,
): Steps<Family[]> {
  const reported: TopicImage[] = [];
  for (const topic of image.topicsByName.values()) {
    if ((only === null || topic.name === only) && isReportedBy(nodeId, topic)) reported.push(topic);
    yield;
  }
  const named = {
    name: "kafka_topic_partitions",
    type: "gauge",
    help: "Number of partitions in the topic.",
  } as const;
  return [
    rows(
      named,
      reported,
      ({ name }) => labels({ topic: name }),
      ({ partitions }) => partitions.length,
    ),
  ];
}
