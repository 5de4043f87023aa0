/** Durations as Prometheus wants them: histograms for adding up, summaries as Kafka has them. */
import { BOUNDS_S, type Durations } from "../../../metrics/durations.ts";
import { type Family, labels } from "../../../metrics/family.ts";

/** Three bounds a decade are shown; the others only help with quantiles. */
const SHOWN = BOUNDS_S.map((bound) => /^(?:1|2\.5|5)(?:0*$|e)/.test(bound.toExponential()));

/** Kafka's percentiles, by the texts that jmx_exporter makes of them. */
const QUANTILES = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"];
const SHARES = QUANTILES.map(Number);

export interface Measured {
  readonly labels: Readonly<Record<string, string>>;
  readonly durations: Durations;
}

export function histogram(name: string, help: string, all: readonly Measured[]): Family {
  const seriesEach = SHOWN.filter(Boolean).length + 3;
  return {
    name,
    type: "histogram",
    help,
    count: all.length * seriesEach,
    *write(text) {
      for (const { labels: own, durations } of all) {
        let count = 0;
        durations.counts.forEach((more, i) => {
          count += more;
          const le = i === BOUNDS_S.length ? "+Inf" : String(BOUNDS_S[i]);
          if (SHOWN[i] ?? true) text.series(`${name}_bucket`, labels({ ...own, le }), count);
        });
        text.series(`${name}_sum`, labels(own), durations.sumMs / 1000);
        text.series(`${name}_count`, labels(own), count);
        yield;
      }
    },
  };
}

/** In milliseconds, as Kafka's own are. */
export function summary(name: string, help: string, all: readonly Measured[]): Family {
  return {
    name,
    type: "summary",
    help,
    count: all.length * (QUANTILES.length + 2),
    *write(text) {
      for (const { labels: own, durations } of all) {
        durations.quantilesMs(SHARES).forEach((ms, i) => {
          text.series(name, labels({ ...own, quantile: QUANTILES[i] }), ms);
        });
        text.series(`${name}_sum`, labels(own), durations.sumMs);
        text.series(`${name}_count`, labels(own), durations.count);
        yield;
      }
    },
  };
}
