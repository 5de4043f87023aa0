/** Requests, by API (`RequestMetrics` in Kafka). */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import { errorName } from "../../../protocol/errors.ts";
import type { NodeView } from "../node_view.ts";
import { histogram, summary } from "./durations.ts";

const PREFIX = "kafka_network_requestmetrics_";

interface Counted {
  readonly labels: string;
  readonly count: number;
}

export function requestFamilies({ services: { counts } }: NodeView): Family[] {
  const requests: Counted[] = [];
  const errors: Counted[] = [];
  const measured = [];
  for (const { name: request, byVersion, byError, durations } of counts.requests.all) {
    byVersion.forEach((count, version) => {
      if (count > 0) requests.push({ labels: labels({ request, version }), count });
    });
    for (const { code, count } of byError) {
      errors.push({ labels: labels({ request, error: errorName(code) }), count });
    }
    if (durations.count > 0) measured.push({ labels: { request }, durations });
  }
  const counter = (name: string, help: string, all: readonly Counted[]) =>
    rows(
      { name: PREFIX + name, type: "counter", help },
      all,
      (each) => each.labels,
      ({ count }) => count,
    );
  return [
    counter("requests_total", "Requests received, by API and version.", requests),
    counter("errors_total", "Error codes in responses, including NONE.", errors),
    summary(
      `${PREFIX}totaltimems`,
      "Recent request latency in milliseconds, from receiving the request to sending the " +
        "response.",
      measured,
    ),
    histogram(
      "takhin_request_duration_seconds",
      "Request latency, from receiving the request to sending the response.",
      measured,
    ),
  ];
}
