/** Requests, by API (`RequestMetrics` in Kafka). */
import {
  counter,
  type Descriptor,
  type Family,
  histogram,
  labels,
  rows,
  summary,
} from "../../../metrics/family.ts";
import { errorName } from "../../../protocol/errors.ts";
import type { NodeView } from "../node_view.ts";
import { histogramFamily, summaryFamily } from "./durations.ts";

const PREFIX = "kafka_network_requestmetrics_";

export const REQUEST_METRICS = {
  requests: counter(`${PREFIX}requests_total`, "Requests received, by API and version.", [
    "request",
    "version",
  ]),
  errors: counter(`${PREFIX}errors_total`, "Error codes in responses, including NONE.", [
    "request",
    "error",
  ]),
  totalTime: summary(
    `${PREFIX}totaltimems`,
    "Recent request latency in milliseconds, from receiving the request to sending the response.",
    ["request"],
  ),
  duration: histogram(
    "takhin_request_duration_seconds",
    "Request latency, from receiving the request to sending the response.",
    ["request"],
  ),
};

interface LabeledCount {
  readonly labels: string;
  readonly count: number;
}

export function requestFamilies({ services: { counts } }: NodeView): Family[] {
  const requests: LabeledCount[] = [];
  const errors: LabeledCount[] = [];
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
  const counterFamily = (descriptor: Descriptor, all: readonly LabeledCount[]) =>
    rows(descriptor, all, (each) => each.labels, ({ count }) => count);
  return [
    counterFamily(REQUEST_METRICS.requests, requests),
    counterFamily(REQUEST_METRICS.errors, errors),
    summaryFamily(REQUEST_METRICS.totalTime, measured),
    histogramFamily(REQUEST_METRICS.duration, measured),
  ];
}
