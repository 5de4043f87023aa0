/**
 * Collects measurements, with one value per broker and round, and evaluates them against targets.
 */
import type { Axis, Line, Plot, Row, Section } from "./result_types.ts";

/** A performance target, either absolute or relative to Kafka or another reference. */
export interface Target {
  readonly text: string;
  /**
   * Returns whether Takhin's median meets the target, or null if that depends on `kafka` and it was
   * not measured.
   */
  holds(takhin: number, kafka: number | null): boolean | null;
  /** The bound as a multiple of Kafka's value, and the side of it on which Takhin must be. */
  readonly ratio?: { readonly share: number; readonly side: "above" | "below" };
  /** Set if every round must meet the target, and not only the median. */
  readonly everyRound?: true;
}

export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** The number of decimal places. */
  readonly digits?: number;
  readonly target?: Target;
  /** The default is "higher" for MB/s and 1/s, and "lower" for all other units. */
  readonly better?: Row["better"];
  /** The target for the ratio to each other checkout of Takhin. It adds a row for that ratio. */
  readonly change?: Target;
}

/** One measured value of a figure. */
export interface Reading {
  readonly figure: Figure;
  readonly value: number;
}

/** Requires a value on one side of `share` times the reference's value. */
export function relativeTo(reference: string, side: "above" | "below", share: number): Target {
  const isAbove = side === "above";
  return {
    text: `at ${isAbove ? "least" : "most"} ${share} x ${reference}'s`,
    holds: (ours, theirs) =>
      theirs === null ? null : isAbove ? ours >= theirs * share : ours <= theirs * share,
    ratio: { share, side },
  };
}

export const atLeastOfKafka = (share: number): Target => relativeTo("Kafka", "above", share);
export const atMostOfKafka = (share: number): Target => relativeTo("Kafka", "below", share);

/** Requires a value below an absolute bound. */
export function below(bound: number, text: string): Target {
  return { text, holds: (takhin) => takhin < bound };
}

export function atMost(bound: number): Target {
  return { text: bound === 0 ? "0" : `at most ${bound}`, holds: (takhin) => takhin <= bound };
}

export function atLeast(bound: number): Target {
  return { text: `at least ${bound}`, holds: (takhin) => takhin >= bound };
}

/** For limits that must never be exceeded, which a median would hide. */
export function inEveryRound(target: Target): Target {
  return { ...target, text: `${target.text} in every round`, everyRound: true };
}

const allMet = (outcomes: readonly (boolean | null)[]) =>
  outcomes.includes(false) ? false : outcomes.includes(null) ? null : true;

/** Requires both targets. */
export function both(first: Target, second: Target): Target {
  return {
    text: `${first.text}, ${second.text}`,
    holds: (takhin, kafka) => allMet([first.holds(takhin, kafka), second.holds(takhin, kafka)]),
    ratio: first.ratio ?? second.ratio,
  };
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

export const TAKHIN = "takhin";
export const KAFKA = "kafka";
export const DEBEZIUM = "debezium";
/** Takhin with `takhin.acks.fsync.enable=false`, which shows the price of its default. */
export const WITHOUT_FSYNC = "no fsync";
/** The baseline without a broker: raw disk, memory or network performance. */
export const RAW = "raw";

/** Orders the columns: Takhin, other checkouts of Takhin, Kafka, and the raw baseline. */
function inColumnOrder(names: readonly string[]): string[] {
  const last = [KAFKA, RAW];
  const rank = (name: string) => name === TAKHIN ? -2 : last.indexOf(name);
  return names.toSorted((a, b) => rank(a) - rank(b));
}

/** A plot whose points refer to recorded figures by name. */
export interface PlotOfFigures {
  /** The file name, without the extension. */
  readonly name: string;
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  /** Each line is drawn once per broker. */
  readonly lines: readonly {
    readonly name?: string;
    readonly dashed?: boolean;
    readonly points: readonly { readonly x: number; readonly figure: string }[];
  }[];
}

/** The figures of one part, in the order in which they were first recorded. */
export class Results {
  private readonly figures = new Map<string, { figure: Figure; values: Map<string, number[]> }>();
  private readonly plots: PlotOfFigures[] = [];
  private readonly drawnPlots: Plot[] = [];

  /** `reference` is the broker or baseline that Takhin is compared with. */
  constructor(
    readonly title: string,
    private note: string,
    private readonly reference: string = KAFKA,
  ) {}

  record(figure: Figure, broker: string, value: number): void {
    let entry = this.figures.get(figure.name);
    if (entry === undefined) {
      entry = { figure, values: new Map() };
      this.figures.set(figure.name, entry);
    }
    const values = entry.values.get(broker);
    if (values === undefined) entry.values.set(broker, [value]);
    else values.push(value);
  }

  /** Appends a sentence to the description, for a circumstance that a reader must know. */
  remark(sentence: string): void {
    this.note += ` ${sentence}`;
  }

  /** Adds a plot of the medians of recorded figures. */
  plot(plot: PlotOfFigures): void {
    this.plots.push(plot);
  }

  /** Adds a plot with explicit data points, which do not appear in the table. */
  draw(plot: Plot): void {
    this.drawnPlots.push(plot);
  }

  /** Returns all recorded figures, with their targets evaluated. */
  section(): Section {
    const { title, note, reference } = this;
    const rows = [...this.figures.values()].flatMap(({ figure, values }) => [
      this.row(figure, values),
      ...this.changeRows(figure, values),
    ]);
    const brokers = inColumnOrder([...new Set(rows.flatMap(({ values }) => Object.keys(values)))]);
    const plots = [...this.plots.map((plot) => this.drawn(plot, brokers)), ...this.drawnPlots];
    return { title, note, reference, brokers, rows, plots };
  }

  private median(figure: string, broker: string): number | null {
    const values = this.figures.get(figure)?.values.get(broker);
    return values === undefined ? null : median(values);
  }

  private row(figure: Figure, values: ReadonlyMap<string, readonly number[]>): Row {
    const { name, unit, digits = 1, target, better } = figure;
    const row = { name, unit, digits, better, values: Object.fromEntries(values) };
    if (target === undefined) return row;
    const ours = values.get(TAKHIN);
    const theirs = this.median(name, this.reference);
    const outcomes = ours === undefined
      ? [null]
      : (target.everyRound ? ours : [median(ours)]).map((value) => target.holds(value, theirs));
    return { ...row, target: { text: target.text, met: allMet(outcomes) } };
  }

  /** Divides Takhin's value by each other checkout's value from the same round. */
  private changeRows(figure: Figure, values: ReadonlyMap<string, readonly number[]>): Row[] {
    const ours = values.get(TAKHIN);
    if (figure.change === undefined || ours === undefined) return [];
    return [...values].filter(([name]) => ![TAKHIN, KAFKA, RAW].includes(name)).map((
      [name, theirs],
    ) =>
      this.row(
        { name: `${figure.name} / ${name}`, unit: "x", digits: 2, target: figure.change },
        new Map([[TAKHIN, ours.map((value, round) => value / theirs[round])]]),
      )
    );
  }

  private drawn({ name, title, x, y, lines }: PlotOfFigures, brokers: readonly string[]): Plot {
    const drawn = lines.flatMap((line) =>
      brokers.map((broker): Line => ({
        broker,
        name: line.name,
        dashed: line.dashed,
        points: line.points.flatMap(({ x, figure }) => {
          const value = this.median(figure, broker);
          return value === null ? [] : [[x, value] as const];
        }),
      }))
    );
    return { name, title, x, y, lines: drawn.filter(({ points }) => points.length > 0) };
  }
}
