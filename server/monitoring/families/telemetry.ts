/**
 * Client telemetry (KIP-714), aggregated by client software because there may be thousands of
 * clients.
 */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

/** Clients choose their software name, so the cardinality is capped. */
const SOFTWARE_MAX = 20;

interface Sum {
  readonly labels: string;
  sum: number;
  count: number;
}

export function telemetryFamilies({ services: { telemetry } }: NodeView): Family[] {
  const sums = new Map<string, Sum>();
  const known = new Set<string>();
  for (const { client: { software }, numbers } of telemetry.all) {
    const own = software?.name ?? "unknown";
    const clientSoftwareName = known.has(own) || known.size < SOFTWARE_MAX ? own : "other";
    known.add(clientSoftwareName);
    for (const [metric, value] of numbers) {
      const text = labels({ clientSoftwareName, metric });
      const sum = sums.get(text) ?? { labels: text, sum: 0, count: 0 };
      sum.sum += value;
      sum.count++;
      sums.set(text, sum);
    }
  }
  const all = [...sums.values()];
  const own = (name: string, help: string, valueOf: (sum: Sum) => number) =>
    rows(
      { name: `takhin_client_${name}`, type: "gauge", help },
      all,
      (sum) => sum.labels,
      valueOf,
    );
  return [
    own(
      "values",
      "Sum of the values that clients push for the metric (KIP-714).",
      ({ sum }) => sum,
    ),
    own("pushing", "Number of clients that push the metric.", ({ count }) => count),
  ];
}
