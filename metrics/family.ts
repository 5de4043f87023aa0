/** A metric family at scrape time, such as one series per topic. */
import type { Steps } from "../lib/async/pacer.ts";
import type { MetricsText } from "./metrics_text.ts";

export type MetricType = "counter" | "gauge" | "summary" | "histogram";

export interface Family {
  /** A counter's name includes the `_total` suffix. */
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
  /** An upper bound on the number of series. */
  readonly count: number;
  /** Writes the series incrementally. */
  readonly write: (text: MetricsText) => Steps<void>;
}

/** The number of rows to write between yields. */
const ROWS_PER_STEP = 16;

/** Escapes a label value for the exposition format. */
function escaped(value: string): string {
  return /[\\"\n]/.test(value)
    ? value.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n")
    : value;
}

/** Formats labels as `{topic="a",partition="0"}`, or as an empty string if there are none. */
export function labels(values: Readonly<Record<string, string | number>>): string {
  let text = "";
  for (const name in values) {
    const value = values[name];
    text += `${text === "" ? "{" : ","}${name}="${
      typeof value === "number" ? value : escaped(value)
    }"`;
  }
  return text === "" ? "" : `${text}}`;
}

type Descriptor = Pick<Family, "name" | "type" | "help">;

/** Creates a family with one unlabeled series. */
export function single(
  type: "counter" | "gauge",
  name: string,
  help: string,
  value: number,
): Family {
  return rows({ type, name, help }, [value], () => "", (each) => each);
}

/** Creates a family with one series per row, skipping rows whose value is null. */
export function rows<R>(
  descriptor: Descriptor,
  all: readonly R[],
  labelsOf: (row: R) => string,
  valueOf: (row: R) => number | null,
): Family {
  return indexed(descriptor, all.length, (i) => labelsOf(all[i]), (i) => valueOf(all[i]));
}

/**
 * Like `rows`, for the indexes below `count`. Labels are built on demand, because the garbage
 * collector would copy thousands of labels retained during a scrape, which blocks the event loop.
 */
export function indexed(
  descriptor: Descriptor,
  count: number,
  labelsOf: (index: number) => string,
  valueOf: (index: number) => number | null,
): Family {
  return {
    ...descriptor,
    count,
    *write(text) {
      for (let i = 0; i < count; i++) {
        const value = valueOf(i);
        if (value !== null) text.series(descriptor.name, labelsOf(i), value);
        if (i % ROWS_PER_STEP === 0) yield;
      }
    },
  };
}
