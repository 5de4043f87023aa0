/** Topic throughput (`BrokerTopicMetrics` in Kafka) and partition counts. */
import type { TopicImage } from "../../../cluster/image/metadata_image.ts";
import { NO_LEADER } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
  single,
} from "../../../metrics/family.ts";
import type { TopicTraffic, TrafficKind } from "../../../metrics/topic_traffic.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

const PREFIX = "kafka_server_brokertopicmetrics_";

/** Each has one series per topic, and an unlabeled series for the total. */
const COUNTERS: readonly (readonly [TrafficKind, Descriptor])[] = [
  ["records", counter(`${PREFIX}messagesin_total`, "Records appended.", ["topic"])],
  ["bytesIn", counter(`${PREFIX}bytesin_total`, "Bytes of record batches appended.", ["topic"])],
  [
    "bytesOut",
    counter(`${PREFIX}bytesout_total`, "Bytes of records sent to consumers.", ["topic"]),
  ],
  [
    "bytesRejected",
    counter(`${PREFIX}bytesrejected_total`, "Bytes of record batches rejected as too large.", [
      "topic",
    ]),
  ],
  [
    "produced",
    counter(`${PREFIX}totalproducerequests_total`, "Produce requests, counted per partition.", [
      "topic",
    ]),
  ],
  [
    "fetched",
    counter(`${PREFIX}totalfetchrequests_total`, "Fetch requests, counted per partition.", [
      "topic",
    ]),
  ],
  [
    "produceFailed",
    counter(`${PREFIX}failedproducerequests_total`, "Appends that failed unexpectedly.", ["topic"]),
  ],
  [
    "fetchFailed",
    counter(`${PREFIX}failedfetchrequests_total`, "Reads that failed unexpectedly.", ["topic"]),
  ],
];

/** Kafka reports only totals for these. */
const TOTALS: readonly (readonly [TrafficKind, Descriptor])[] = [
  [
    "replicationBytesIn",
    counter(`${PREFIX}replicationbytesin_total`, "Bytes of records fetched from leaders."),
  ],
  [
    "replicationBytesOut",
    counter(`${PREFIX}replicationbytesout_total`, "Bytes of records sent to followers."),
  ],
];

const CONVERSIONS = ["produce", "fetch"].map((direction) =>
  counter(
    `${PREFIX}${direction}messageconversions_total`,
    "Record format conversions. Always 0, because only one format is supported.",
  )
);

const PARTITION_COUNT = gauge("kafka_topic_partitions", "Number of partitions in the topic.", [
  "topic",
]);

export const TOPIC_METRICS: readonly Descriptor[] = [
  ...[...COUNTERS, ...TOTALS].map(([, descriptor]) => descriptor),
  ...CONVERSIONS,
  PARTITION_COUNT,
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
    if (isSelected && traffic.hasTraffic) all.push({ labels: labels({ topic }), traffic });
    yield;
  }
  const families = COUNTERS.map(([kind, descriptor]) =>
    rows(descriptor, all, (row) => row.labels, ({ traffic }) => traffic.value(kind))
  );
  if (only !== null) return families;
  const totals = TOTALS.map(([kind, descriptor]) => single(descriptor, topics.total.value(kind)));
  const conversions = CONVERSIONS.map((descriptor) => single(descriptor, 0));
  return [...families, ...totals, ...conversions];
}

/**
 * Exactly one node reports topic-level metrics: the leader of the topic's first partition that has
 * one.
 */
export function isReportedBy(nodeId: number, { partitions }: TopicImage): boolean {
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
  return [
    rows(
      PARTITION_COUNT,
      reported,
      ({ name }) => labels({ topic: name }),
      ({ partitions }) => partitions.length,
    ),
  ];
}
