/** Plot axes: maps values to positions and chooses the ticks. */

export interface Scale {
  /** Returns the position of a value on the axis, from 0 to 1. */
  position(value: number): number;
  /** Round values on the axis, in ascending order. */
  readonly ticks: readonly number[];
}

/** The approximate number of intervals on a linear axis. */
const STEPS = 5;

/** A logarithmic axis that spans more decades than this has only one tick per decade. */
const DECADES_WITH_STEPS = 2;

/** Returns a linear axis from zero to a round value that is at least the maximum. */
export function linearScale(values: readonly number[]): Scale {
  const largest = Math.max(...values, 0) || 1;
  const rough = largest / STEPS;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((each) => each * power >= rough)!;
  const steps = Math.ceil(largest / step - 1e-9);
  const ticks = Array.from({ length: steps + 1 }, (_, i) => Number((i * step).toPrecision(12)));
  return { position: (value) => value / (steps * step), ticks };
}

/** Returns a logarithmic axis between round values. All values must be positive. */
export function logScale(values: readonly number[]): Scale {
  const smallest = Math.min(...values);
  const largest = Math.max(...values);
  const decades = Math.log10(largest / smallest);
  const marks = decades > DECADES_WITH_STEPS ? [1] : [1, 2, 5];
  const all: number[] = [];
  for (let power = Math.floor(Math.log10(smallest)); power <= Math.log10(largest) + 1; power++) {
    for (const mark of marks) all.push(Number((mark * 10 ** power).toPrecision(12)));
  }
  const first = all.findLastIndex((tick) => tick <= smallest);
  const last = Math.max(first + 1, all.findIndex((tick) => tick >= largest));
  const ticks = all.slice(first, last + 1);
  const logMin = Math.log(ticks[0]);
  const length = Math.log(ticks.at(-1)!) - logMin;
  return { position: (value) => (Math.log(value) - logMin) / length, ticks };
}

/** Formats a number compactly: 20k, 1.5M, 0.25. */
export function shortNumber(value: number): string {
  for (const [unit, name] of [[1e9, "G"], [1e6, "M"], [1e3, "k"]] as const) {
    if (Math.abs(value) >= unit) return `${Number((value / unit).toPrecision(3))}${name}`;
  }
  return String(Number(value.toPrecision(3)));
}
