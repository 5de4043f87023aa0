/** Generates the tables of `docs/reference/metrics.md` from the metric declarations. */
import type { Descriptor } from "../../metrics/family.ts";
import {
  CONTROLLER_METRICS,
  QUORUM_METRICS,
  REPLICA_METRICS,
} from "../../server/monitoring/families/cluster.ts";
import { CONNECTION_METRICS } from "../../server/monitoring/families/connections.ts";
import { GROUP_METRICS, GROUP_STATE_METRICS } from "../../server/monitoring/families/groups.ts";
import { GROUP_TYPE_METRICS } from "../../server/monitoring/families/group_types.ts";
import {
  DIRECTORY_METRICS,
  NODE_METRICS,
  PROCESS_METRICS,
} from "../../server/monitoring/families/node.ts";
import { DISK_METRICS } from "../../server/monitoring/families/disks.ts";
import { METADATA_INTEGRITY_METRICS } from "../../server/monitoring/families/metadata_integrity.ts";
import { REPAIR_METRICS } from "../../server/monitoring/families/repairs.ts";
import { PARTITION_METRICS } from "../../server/monitoring/families/partitions.ts";
import { OVERDUE_JOBS } from "../../server/monitoring/families/queues.ts";
import { SHARE_STATE_METRICS } from "../../server/monitoring/families/share_state.ts";
import { BATCH_POOL_METRICS } from "../../server/monitoring/families/batch_pool.ts";
import { BUDGET_METRICS } from "../../server/monitoring/families/budgets.ts";
import { REQUEST_METRICS } from "../../server/monitoring/families/requests.ts";
import { SECURITY_METRICS } from "../../server/monitoring/families/security.ts";
import { SHARE_LEADER_METRICS } from "../../server/monitoring/families/share_partitions.ts";
import { TELEMETRY_METRICS } from "../../server/monitoring/families/telemetry.ts";
import { TIERING_METRICS } from "../../server/monitoring/families/tiering.ts";
import { TOPIC_METRICS } from "../../server/monitoring/families/topics.ts";
import { SERVICE_PROCESS_METRICS } from "../../server/monitoring/families/service_process.ts";
import { MIRROR_METRICS } from "../../server/mirror/monitoring/metrics.ts";
import { CONNECT_METRICS } from "../../server/monitoring/families/connect.ts";
import { SCRAPE_METRICS } from "../../server/monitoring/scrapes.ts";
import { code, escapeText, sectionsWithContents, table } from "./markdown.ts";
import { TRANSACTION_METRICS } from "../../server/monitoring/families/transactions.ts";

interface MetricCategory {
  readonly title: string;
  /** Which nodes report these metrics, and when. */
  readonly note?: string;
  readonly metrics: readonly Descriptor[];
}

const CATEGORIES: readonly MetricCategory[] = [
  { title: "Node", metrics: Object.values(NODE_METRICS) },
  {
    title: "Process",
    note: "A metric is omitted if the operating system does not provide its value.",
    metrics: Object.values(PROCESS_METRICS),
  },
  {
    title: "Service process",
    note:
      "CPU time and memory are 0 unless the console, registry and proxy run in a child process.",
    metrics: Object.values(SERVICE_PROCESS_METRICS),
  },
  {
    title: "Kafka Connect",
    note: "Each broker reports the tasks that it runs. A figure that is unknown is omitted.",
    metrics: CONNECT_METRICS,
  },
  {
    title: "Mirroring",
    note: "Each broker reports the partitions that it leads. A lag that is unknown is omitted.",
    metrics: Object.values(MIRROR_METRICS),
  },
  {
    title: "Log directories",
    metrics: [...Object.values(DIRECTORY_METRICS), ...Object.values(DISK_METRICS)],
  },
  {
    title: "Damage and repair",
    metrics: [...Object.values(REPAIR_METRICS), ...Object.values(METADATA_INTEGRITY_METRICS)],
  },
  { title: "Budgets", metrics: Object.values(BUDGET_METRICS) },
  { title: "Transactions", metrics: Object.values(TRANSACTION_METRICS) },
  { title: "Requests", metrics: Object.values(REQUEST_METRICS) },
  { title: "Batch threads", metrics: Object.values(BATCH_POOL_METRICS) },
  {
    title: "Connections",
    note: "`networkProcessor` is always 0, because a node has one event loop.",
    metrics: Object.values(CONNECTION_METRICS),
  },
  {
    title: "Controller",
    note: "Every node with the controller role reports these, except for `kafka_brokers` and " +
      "`kafka_broker_info`, which only the active controller reports.",
    metrics: Object.values(CONTROLLER_METRICS),
  },
  { title: "Metadata quorum", metrics: Object.values(QUORUM_METRICS) },
  {
    title: "Share coordinator and dead letters",
    note: "These are omitted until the cluster has had a share group.",
    metrics: Object.values(SHARE_STATE_METRICS),
  },
  { title: "Replication", metrics: Object.values(REPLICA_METRICS) },
  {
    title: "Topics",
    note:
      "Each counter with a `topic` label also has an unlabeled series for the node's total, so " +
      'select `{topic!=""}` or `{topic=""}` before you sum. Only one node reports ' +
      "`kafka_topic_partitions` for a topic.",
    metrics: TOPIC_METRICS,
  },
  {
    title: "Partitions",
    note: "Every replica reports the `kafka_log_` metrics. Only the leader reports the others. A " +
      "partition whose log has not been opened since startup has no series.",
    metrics: PARTITION_METRICS,
  },
  {
    title: "Tiered storage",
    note: "Only brokers that have an object store report these. Each metric with a `topic` label " +
      "also has an unlabeled series for the node. Gauges cover the partitions that the broker leads.",
    metrics: TIERING_METRICS,
  },
  {
    title: "Consumer groups and lag",
    note: "The group's coordinator reports these.",
    metrics: [
      ...Object.values(GROUP_METRICS),
      ...GROUP_STATE_METRICS,
      ...GROUP_TYPE_METRICS,
    ],
  },
  {
    title: "Share sessions and share-partitions",
    note: "A partition leader reports these once a share consumer has fetched from it. A " +
      "share-partition has series only while it is loaded.",
    metrics: SHARE_LEADER_METRICS,
  },
  {
    title: "Job queues",
    note: "One node reports each queue that has a topic of delayed jobs. See " +
      "[Scale workers from zero](../develop/queue-details.md#scale-workers-from-zero).",
    metrics: [OVERDUE_JOBS],
  },
  { title: "Security", metrics: Object.values(SECURITY_METRICS) },
  { title: "Client telemetry", metrics: Object.values(TELEMETRY_METRICS) },
  { title: "Scrape status", metrics: Object.values(SCRAPE_METRICS) },
];

/** Every family that the reference documents. */
export const DOCUMENTED_METRICS: readonly Descriptor[] = CATEGORIES.flatMap(({ metrics }) =>
  metrics
);

function row({ name, type, labelNames, help }: Descriptor): string[] {
  const labels = labelNames.length > 0 ? ` by ${labelNames.map(code).join(", ")}` : "";
  return [code(name), type + labels, escapeText(help)];
}

export function metricsReference(): string {
  return sectionsWithContents(CATEGORIES.map(({ title, note, metrics }) => ({
    title,
    body: (note === undefined ? "" : `${note}\n\n`) +
      table(["Metric", "Type and labels", "Description"], metrics.map(row)),
  })));
}
