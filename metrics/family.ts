/** A family of series, such as one for each topic, as a scrape finds it. */
import type { Steps } from "../lib/async/pacer.ts";
import type { MetricsText } from "./metrics_text.ts";

export type MetricType = "counter" | "gauge" | "summary" | "histogram";

export interface Family {
  /** With `_total` at the end of a counter's name. */
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
  /** How many series it has at most. */
  readonly count: number;
  /** Writes the series, in steps. */
  readonly write: (text: MetricsText) => Steps<void>;
}

/** How many rows are written before something else may come in between. */
const ROWS_AT_ONCE = 16;

/** A label value as the format wants it. */
function escaped(value: string): string {
  return /[\\"\n]/.test(value)
    ? value.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n")
    : value;
}

/** Labels as they stand before a number: `{topic="a",partition="0"}`, or nothing. */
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

type Named = Pick<Family, "name" | "type" | "help">;

/** A family with one series, which has no labels. */
export function single(
  type: "counter" | "gauge",
  name: string,
  help: string,
  value: number,
): Family {
  return rows({ type, name, help }, [value], () => "", (each) => each);
}

/** A family with a series for each row; a row without a value has none. */
export function rows<R>(
  named: Named,
  all: readonly R[],
  labelsOf: (row: R) => string,
  valueOf: (row: R) => number | null,
): Family {
  return indexed(named, all.length, (i) => labelsOf(all[i]), (i) => valueOf(all[i]));
}

/**
 * The same for numbers from 0 to `count`. Where there are many thousands, labels are made here and not
 * kept: what lives while a scrape goes on, the garbage collector copies, and holds up everybody.
 */
export function indexed(
  named: Named,
  count: number,
  labelsOf: (index: number) => string,
  valueOf: (index: number) => number | null,
): Family {
  return {
    ...named,
    count,
    *write(text) {
      for (let i = 0; i < count; i++) {
        const value = valueOf(i);
        if (value !== null) text.series(named.name, labelsOf(i), value);
        if (i % ROWS_AT_ONCE === 0) yield;
      }
    },
  };
}
