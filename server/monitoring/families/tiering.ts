/** Tiered storage (KIP-405, KIP-963). Only a broker that has an object store reports these. */
import type { TierStatus } from "../../../cluster/tiering/tier_status.ts";
import type { TieringView } from "../../../cluster/tiering/tiering.ts";
import type { TopicTieringCounts } from "../../../cluster/tiering/tiering_stats.ts";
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
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";
import { tieringHealthInput } from "../tiering_health.ts";
import { storeRequests } from "../tiering_report.ts";

const PREFIX = "kafka_server_brokertopicmetrics_";

type Count = keyof TopicTieringCounts;

const countMetric = (count: Count, name: string, help: string) =>
  [count, counter(`${PREFIX}${name}_total`, help, ["topic"])] as const;

const COUNTERS = [
  countMetric("copyBytes", "remotecopybytes", "Log bytes uploaded."),
  countMetric("copyRequests", "remotecopyrequests", "Uploads of data objects."),
  countMetric("copyErrors", "remotecopyerrors", "Uploads that failed."),
  countMetric("fetchBytes", "remotefetchbytes", "Log bytes downloaded."),
  countMetric("fetchRequests", "remotefetchrequests", "Downloads of chunks."),
  countMetric("fetchErrors", "remotefetcherrors", "Downloads that failed."),
  countMetric("deleteRequests", "remotedeleterequests", "Deletions of objects."),
  countMetric("deleteErrors", "remotedeleteerrors", "Deletions that failed."),
  countMetric(
    "buildAuxStateRequests",
    "buildremotelogauxstaterequests",
    "Attempts to rebuild a replica from the object store.",
  ),
  countMetric("buildAuxStateErrors", "buildremotelogauxstateerrors", "Rebuilds that failed."),
];

interface Gauge {
  readonly descriptor: Descriptor;
  /** Undefined if the value is unknown. */
  readonly valueOf: (status: TierStatus) => number | undefined;
  readonly combine: (a: number, b: number) => number;
}

function topicGauge(
  name: string,
  help: string,
  valueOf: Gauge["valueOf"],
  combine: Gauge["combine"] = (a, b) => a + b,
): Gauge {
  return { descriptor: gauge(name, help, ["topic"]), valueOf, combine };
}

const GAUGES: readonly Gauge[] = [
  topicGauge(
    `${PREFIX}remotecopylagbytes`,
    "Log bytes that are not uploaded yet.",
    ({ uploadLag }) => uploadLag?.bytes ?? 0,
  ),
  topicGauge(
    `${PREFIX}remotecopylagsegments`,
    "Segments that are not uploaded yet.",
    ({ uploadLag }) => uploadLag?.segments ?? 0,
  ),
  topicGauge(
    `${PREFIX}remotedeletelagbytes`,
    "Log bytes of the objects that are waiting for deletion.",
    ({ remote }) => remote?.retiredBytes,
  ),
  topicGauge(
    `${PREFIX}remotedeletelagsegments`,
    "Objects that are waiting for deletion.",
    ({ remote }) => remote?.retiredObjects,
  ),
  topicGauge(
    `${PREFIX}remotelogsizebytes`,
    "Log bytes in the object store.",
    ({ remote }) => remote?.logBytes,
  ),
  topicGauge(
    `${PREFIX}remotelogmetadatacount`,
    "Data objects in the object store.",
    ({ remote }) => remote?.objects,
  ),
  topicGauge(
    "takhin_remote_stored_bytes",
    "Size of the data objects, after compression.",
    ({ remote }) => remote?.storedBytes,
  ),
  topicGauge(
    "takhin_remote_upload_lag_seconds",
    "Age of the oldest record that is not uploaded yet, by the broker's clock.",
    ({ uploadLag }) => (uploadLag?.ageMs ?? 0) / 1000,
    Math.max,
  ),
  topicGauge(
    "takhin_remote_unknown_partitions",
    "Partitions that the remote sizes omit, because the leader has not read their manifest.",
    ({ remote }) => Number(remote === null),
  ),
];

const STORE = {
  requests: counter(
    "takhin_remote_requests_total",
    "Requests to the object store, by HTTP status code or its equivalent. 0 means no response.",
    ["method", "status"],
  ),
  failing: gauge(
    "takhin_remote_failing_operations",
    "Tiered storage operations whose latest attempt failed. /health has the cause.",
  ),
  overdue: gauge(
    "takhin_remote_overdue_partitions",
    "Partitions whose uploads are later than takhin.remote.lag.ms, for any reason.",
  ),
  held: gauge(
    "takhin_remote_held_partitions",
    "Partitions that this leader cannot serve until it has read the object store.",
  ),
  hits: counter("takhin_remote_cache_hits_total", "Remote reads that found their chunk cached."),
  misses: counter("takhin_remote_cache_misses_total", "Remote reads that started a download."),
  cached: gauge("takhin_remote_cache_bytes", "Size of the cached chunks and running downloads."),
};

export const TIERING_METRICS: readonly Descriptor[] = [
  ...COUNTERS.map(([, descriptor]) => descriptor),
  ...GAUGES.map(({ descriptor }) => descriptor),
  ...Object.values(STORE),
];

function* storeFamilies(tiering: TieringView): Steps<Family[]> {
  const { stats, cache } = tiering.context;
  const { late, blocked, held } = yield* tieringHealthInput(tiering);
  return [
    rows(
      STORE.requests,
      storeRequests(tiering),
      ({ method, status }) => labels({ method, status }),
      ({ count }) => count,
    ),
    single(STORE.failing, stats.problems.size),
    single(STORE.overdue, late.count + blocked.count),
    single(STORE.held, held.count),
    single(STORE.hits, cache.counts.hits),
    single(STORE.misses, cache.counts.misses),
    single(STORE.cached, cache.bytes),
  ];
}

/** The values of one topic or of the node, in the order of `COUNTERS` and `GAUGES`. */
class Row {
  readonly counts = COUNTERS.map(() => 0);
  /** Null until a partition has a known value. */
  readonly gauges = GAUGES.map((): number | null => null);
  hasLeaders = false;

  constructor(readonly topic: string | null) {}

  addCounts(counts: TopicTieringCounts): void {
    for (const [i, [count]] of COUNTERS.entries()) this.counts[i] += counts[count];
  }

  addLeader(status: TierStatus): void {
    this.hasLeaders = true;
    for (const [i, { valueOf, combine }] of GAUGES.entries()) {
      const value = valueOf(status);
      if (value !== undefined) this.gauges[i] = combine(this.gauges[i] ?? 0, value);
    }
  }
}

function* topicRows(tiering: TieringView, { topic: only, showsNames }: Selection): Steps<Row[]> {
  const { stats } = tiering.context;
  const total = new Row(null);
  const topics = new Map<string, Row>();
  const rowOf = (topic: string) => {
    if (!showsNames || (only !== null && topic !== only)) return null;
    return topics.get(topic) ?? topics.set(topic, new Row(topic)).get(topic)!;
  };
  total.addCounts(stats.ofRemovedTopics);
  for (const [topic, counts] of stats.topics) {
    total.addCounts(counts);
    rowOf(topic)?.addCounts(counts);
  }
  for (const tier of tiering.partitions) {
    if (tier.partition.isLeader) {
      const { status } = tier;
      total.addLeader(status);
      rowOf(tier.partition.topic)?.addLeader(status);
    }
    yield;
  }
  if (!total.hasLeaders) total.gauges.fill(0);
  return only === null ? [total, ...topics.values()] : [...topics.values()];
}

export function* tieringFamilies(view: NodeView, selection: Selection): Steps<Family[]> {
  const tiering = view.tiering();
  if (tiering === null) return [];
  const all = yield* topicRows(tiering, selection);
  const labelsOf = ({ topic }: Row) => topic === null ? "" : labels({ topic });
  return [
    ...selection.topic === null ? yield* storeFamilies(tiering) : [],
    ...GAUGES.map(({ descriptor }, i) => rows(descriptor, all, labelsOf, (row) => row.gauges[i])),
    ...COUNTERS.map(([, descriptor], i) => rows(descriptor, all, labelsOf, (row) => row.counts[i])),
  ];
}
