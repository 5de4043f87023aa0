/** What goes through topics (`BrokerTopicMetrics` in Kafka), and how many partitions they have. */
import type { TopicImage } from "../../../cluster/image/metadata_image.ts";
import { NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import type { TopicTraffic, TrafficKind } from "../../../metrics/topic_traffic.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

const PREFIX = "kafka_server_brokertopicmetrics_";

/** Each has a series for each topic, and one without a topic for all of them. */
const COUNTERS: readonly (readonly [kind: TrafficKind, name: string, help: string])[] = [
  ["records", "messagesin", "Records that were appended."],
  ["bytesIn", "bytesin", "Bytes of the batches that were appended."],
  ["bytesOut", "bytesout", "Bytes of records that consumers were sent."],
  ["bytesRejected", "bytesrejected", "Bytes of batches that were too large."],
  ["produced", "totalproducerequests", "Partitions of Produce requests."],
  ["fetched", "totalfetchrequests", "Partitions of Fetch requests."],
  ["produceFailed", "failedproducerequests", "Appends that failed unexpectedly."],
  ["fetchFailed", "failedfetchrequests", "Reads that failed unexpectedly."],
];

/** Kafka knows these for all topics together only. */
const TOTALS: readonly (readonly [kind: TrafficKind, name: string, help: string])[] = [
  ["replicationBytesIn", "replicationbytesin", "Bytes of records that came from leaders."],
  ["replicationBytesOut", "replicationbytesout", "Bytes of records that followers were sent."],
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
    const isWanted = only === null || topic === only;
    if (isWanted && traffic.hasAny) all.push({ labels: labels({ topic }), traffic });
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
  const conversions = ["produce", "fetch"].map((way) =>
    single(
      "counter",
      `${PREFIX}${way}messageconversions_total`,
      "Batches that were converted to another format; there is only one.",
      0,
    )
  );
  return [...families, ...totals, ...conversions];
}

/** Of all nodes, one tells about a topic as a whole: that which leads its first partition with a leader. */
function isToldBy(nodeId: number, { partitions }: TopicImage): boolean {
  return partitions.find(({ leader }) => leader !== NO_LEADER)?.leader === nodeId;
}

export function* topicFamilies(
  { services: { image, nodeId } }: NodeView,
  { topic: only }: Selection,
): Steps<Family[]> {
  const told: TopicImage[] = [];
  for (const topic of image.topicsByName.values()) {
    if ((only === null || topic.name === only) && isToldBy(nodeId, topic)) told.push(topic);
    yield;
  }
  const named = {
    name: "kafka_topic_partitions",
    type: "gauge",
    help: "Number of partitions of a topic.",
  } as const;
  return [
    rows(named, told, ({ name }) => labels({ topic: name }), ({ partitions }) => partitions.length),
  ];
}
