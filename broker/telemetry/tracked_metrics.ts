/** The client metrics that Takhin tracks, identified by their KIP-714 names. */

interface TrackedMetric {
  /** Matches the end of the metric name, after `org.apache.kafka.`. */
  readonly pattern: RegExp;
  /**
   * The description of the metric. A client reports one value per connection or partition; the
   * maximum is used.
   */
  readonly meaning: string;
}

export const TRACKED_METRICS = {
  requestLatencyMs: {
    pattern: /\.node\.request\.latency\.avg$/,
    meaning: "request latency of the slowest broker",
  },
  throttleMs: {
    pattern: /\.throttle\.time\.avg$/,
    meaning: "quota throttle time",
  },
  queueMs: {
    pattern: /\.record\.queue\.time\.avg$/,
    meaning: "record queue time in the producer",
  },
  recordsLag: { pattern: /\.records\.lag\.max$/, meaning: "consumer lag in records" },
  fetchLatencyMs: { pattern: /\.fetch\.latency\.avg$/, meaning: "fetch latency" },
  commitLatencyMs: { pattern: /\.commit\.latency\.avg$/, meaning: "commit latency" },
  rebalanceLatencyMs: { pattern: /\.rebalance\.latency\.avg$/, meaning: "rebalance latency" },
  pollIdleRatio: {
    pattern: /\.poll\.idle\.ratio\.avg$/,
    meaning: "fraction of time that the consumer waits for records",
  },
  lastPollSeconds: { pattern: /\.last\.poll\.seconds\.ago$/, meaning: "time since the last poll" },
  assignedPartitions: {
    pattern: /\.assigned\.partitions$/,
    meaning: "partitions assigned to the consumer",
  },
} as const satisfies Record<string, TrackedMetric>;

export type TrackedMetricName = keyof typeof TRACKED_METRICS;

const ENTRIES = Object.entries(TRACKED_METRICS) as [TrackedMetricName, TrackedMetric][];

/** Returns the tracked metric that a KIP-714 name matches, or null. */
export function trackedMetricName(metric: string): TrackedMetricName | null {
  return ENTRIES.find(([, { pattern }]) => pattern.test(metric))?.[0] ?? null;
}
