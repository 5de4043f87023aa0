/**
 * Exports durations as Prometheus histograms, which can be aggregated, and as summaries, which
 * match Kafka's metrics.
 */
import { BOUNDS_S, type LatencyHistogram } from "../../../metrics/durations.ts";
import { type Descriptor, type Family, labels } from "../../../metrics/family.ts";

/** Three bucket bounds per decade are exported. The others only improve the quantiles. */
const IS_EXPORTED = BOUNDS_S.map((bound) => /^(?:1|2\.5|5)(?:0*$|e)/.test(bound.toExponential()));

/** Kafka's percentiles, formatted as jmx_exporter does. */
const QUANTILES = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"];
const QUANTILE_VALUES = QUANTILES.map(Number);

export interface LabeledHistogram {
  readonly labels: Readonly<Record<string, string>>;
  readonly durations: LatencyHistogram;
}

export function histogramFamily(descriptor: Descriptor, all: readonly LabeledHistogram[]): Family {
  const { name } = descriptor;
  const seriesEach = IS_EXPORTED.filter(Boolean).length + 3;
  return {
    ...descriptor,
    count: all.length * seriesEach,
    *write(text) {
      for (const { labels: baseLabels, durations } of all) {
        let count = 0;
        durations.counts.forEach((bucketCount, i) => {
          count += bucketCount;
          const le = i === BOUNDS_S.length ? "+Inf" : String(BOUNDS_S[i]);
          if (IS_EXPORTED[i] ?? true) {
            text.series(`${name}_bucket`, labels({ ...baseLabels, le }), count);
          }
        });
        text.series(`${name}_sum`, labels(baseLabels), durations.sumMs / 1000);
        text.series(`${name}_count`, labels(baseLabels), count);
        yield;
      }
    },
  };
}

/** The values are in milliseconds, as in Kafka. */
export function summaryFamily(descriptor: Descriptor, all: readonly LabeledHistogram[]): Family {
  const { name } = descriptor;
  return {
    ...descriptor,
    count: all.length * (QUANTILES.length + 2),
    *write(text) {
      for (const { labels: baseLabels, durations } of all) {
        durations.quantilesMs(QUANTILE_VALUES).forEach((ms, i) => {
          text.series(name, labels({ ...baseLabels, quantile: QUANTILES[i] }), ms);
        });
        text.series(`${name}_sum`, labels(baseLabels), durations.sumMs);
        text.series(`${name}_count`, labels(baseLabels), durations.count);
        yield;
      }
    },
  };
}
