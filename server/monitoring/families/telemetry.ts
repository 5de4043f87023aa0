/**
 * Client telemetry (KIP-714), aggregated by client software because there may be thousands of
 * clients.
 */
import { type Family, gauge, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const TELEMETRY_METRICS = {
  values: gauge(
    "takhin_client_values",
    "Sum of the values that clients push for the metric (KIP-714).",
    ["clientSoftwareName", "metric"],
  ),
  pushing: gauge("takhin_client_pushing", "Number of clients that push the metric.", [
    "clientSoftwareName",
    "metric",
  ]),
};

/** Clients choose their software name, so the cardinality is capped. */
const SOFTWARE_MAX = 20;

interface Sum {
  readonly labels: string;
  sum: number;
  count: number;
}

export function telemetryFamilies({ services: { telemetry } }: NodeView): Family[] {
  const sums = new Map<string, Sum>();
  const softwareNames = new Set<string>();
  for (const { client: { software }, values } of telemetry.all) {
    const reportedName = software?.name ?? "unknown";
    const clientSoftwareName = softwareNames.has(reportedName) || softwareNames.size < SOFTWARE_MAX
      ? reportedName
      : "other";
    softwareNames.add(clientSoftwareName);
    for (const [metric, value] of values) {
      const text = labels({ clientSoftwareName, metric });
      const sum = sums.get(text) ?? { labels: text, sum: 0, count: 0 };
      sum.sum += value;
      sum.count++;
      sums.set(text, sum);
    }
  }
  const all = [...sums.values()];
  return [
    rows(TELEMETRY_METRICS.values, all, (each) => each.labels, ({ sum }) => sum),
    rows(TELEMETRY_METRICS.pushing, all, (each) => each.labels, ({ count }) => count),
  ];
}
