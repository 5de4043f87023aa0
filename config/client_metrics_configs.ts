/** The configs of a client metrics subscription (KIP-714). */
import { type ConfigKeys, int, list } from "./define.ts";

export const CLIENT_METRICS_CONFIGS = {
  "metrics": list("", {
    doc: 'Name prefixes of the metrics that clients push; "*" subscribes to all metrics, and an ' +
      "empty list to none.",
  }),
  "interval.ms": int(300_000, {
    doc: "Interval at which clients push metrics, in milliseconds.",
  }),
  "match": list("", {
    doc: "Clients that the subscription applies to, as attribute=regex entries with attributes " +
      "such as client_id or client_software_name. If empty, it applies to all clients.",
  }),
} as const satisfies ConfigKeys;
