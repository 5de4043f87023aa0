/** Broker configs for metrics and client telemetry. */
import { type ConfigKeys, int, list, long, safeToIgnore, string, UNUSED } from "../define.ts";

export const TELEMETRY_METRICS_CONFIGS = {
  "metric.reporters": list("org.apache.kafka.common.metrics.JmxReporter", {
    doc: "Java classes that implement Kafka's MetricsReporter.",
    update: "cluster-wide",
    ...safeToIgnore(UNUSED.jvm),
  }),
  "metrics.num.samples": int(2, {
    doc: "Number of samples used to compute a metric.",
    min: 1,
    ...safeToIgnore(UNUSED.metrics),
  }),
  "metrics.sample.window.ms": long(30_000, {
    doc: "Length of each metrics sample window, in milliseconds.",
    min: 1,
    ...safeToIgnore(UNUSED.metrics),
  }),
  "metrics.recording.level": string("INFO", {
    doc: "Metrics recording level: INFO (essential metrics), DEBUG (most) or TRACE (all).",
    ...safeToIgnore(UNUSED.metrics),
  }),
  "kafka.metrics.reporters": list("", {
    doc: "Java classes that report Kafka's Yammer metrics.",
    ...safeToIgnore(UNUSED.jvm),
  }),
  "kafka.metrics.polling.interval.secs": int(10, {
    doc: "Polling interval of the Yammer metrics reporters, in seconds.",
    min: 1,
    ...safeToIgnore(UNUSED.metrics),
  }),
  "telemetry.max.bytes": int(1_048_576, {
    doc: "Maximum size of the metrics in a client's telemetry push after compression, in bytes.",
    min: 1,
  }),
} as const satisfies ConfigKeys;
