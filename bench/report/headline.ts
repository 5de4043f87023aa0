/** The summary table at the top of the report. */
import { KAFKA, median, TAKHIN } from "../results.ts";
import { isText, ratioOf, table } from "./section.ts";
import type { Section, TextSection } from "../result_types.ts";

interface Headline {
  readonly label: string;
  readonly section: string;
  readonly row: string;
  /** The unit to display, if it differs from the row's unit. */
  readonly unit?: string;
  /** Set if the part does not run on every machine. */
  readonly isOptional?: true;
}

const HIGHER_IS_BETTER: readonly Headline[] = [
  { label: "produce, Java client, 1 KiB records", section: "Produce", row: "Java, 1 KiB" },
  { label: "produce, librdkafka, 1 KiB records", section: "Produce", row: "librdkafka, 1 KiB" },
  { label: "consume, Java client, 1 KiB records", section: "Consume", row: "tail, Java, 1 KiB" },
  {
    label: "consume, librdkafka, 1 KiB records",
    section: "Consume",
    row: "tail, librdkafka, 1 KiB",
  },
  {
    label: "single-record produce requests",
    section: "Unbatched requests",
    row: "acks=all",
    unit: "per second",
  },
];

const LOWER_IS_BETTER: readonly Headline[] = [
  {
    label: "end-to-end latency at 20 MB/s, median",
    section: "End-to-end latency",
    row: "20 MB/s, p50",
    unit: "µs",
  },
  {
    label: "end-to-end latency at 20 MB/s, p99",
    section: "End-to-end latency",
    row: "20 MB/s, p99",
    unit: "µs",
  },
  {
    label: "producer p99, lagging consumer, slow disk",
    section: "Slow disk: reads",
    row: "producer p99, with the consumer",
    isOptional: true,
  },
  {
    label: "broker CPU time to produce, Java client",
    section: "Produce",
    row: "Java, 1 KiB: CPU",
  },
  { label: "idle memory", section: "Memory", row: "idle (VmRSS)" },
  { label: "memory after one million records", section: "Memory", row: "after the run (VmRSS)" },
  {
    label: "startup, 10 empty partitions",
    section: "Startup",
    row: "10 partitions, empty: first Metadata response",
  },
  {
    label: "startup after kill -9, 2000 partitions",
    section: "Startup",
    row: "2000 partitions, after kill -9: first Metadata response",
  },
];

export const HEADLINES = [...HIGHER_IS_BETTER, ...LOWER_IS_BETTER];

/** Returns a table of both brokers' medians, or an empty string if none were measured. */
export function headlineTable(sections: readonly (Section | TextSection)[]): string {
  const rowsOf = (headlines: readonly Headline[], better: string) =>
    headlines.flatMap(({ label, section, row, unit }) => {
      const found = sections.find(({ title }) => title === section);
      if (found === undefined || isText(found)) return [];
      const figure = found.rows.find(({ name }) => name === row);
      const ratio = figure && ratioOf(figure, KAFKA);
      if (!figure || ratio == null) return [];
      const { digits, values } = figure;
      const text = (broker: string) =>
        `${median(values[broker]).toFixed(digits)} ${unit ?? figure.unit}`;
      return [[label, text(TAKHIN), text(KAFKA), ratio.toFixed(2), better]];
    });
  const rows = [...rowsOf(HIGHER_IS_BETTER, "higher"), ...rowsOf(LOWER_IS_BETTER, "lower")];
  return rows.length === 0 ? "" : table(["", "Takhin", "Kafka", "Takhin / Kafka", "better"], rows);
}
