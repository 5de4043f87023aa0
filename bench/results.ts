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
}

export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** The number of decimal places. */
  readonly digits?: number;
  readonly target?: Target;
}

/** Requires at least `share` times Kafka's value. */
export function atLeastOfKafka(share: number): Target {
  return {
    text: `at least ${share} x Kafka's`,
    holds: (takhin, kafka) => kafka === null ? null : takhin >= kafka * share,
    ratio: { share, side: "above" },
  };
}

/** Requires at most `share` times Kafka's value. */
export function atMostOfKafka(share: number): Target {
  return {
    text: `at most ${share} x Kafka's`,
    holds: (takhin, kafka) => kafka === null ? null : takhin <= kafka * share,
    ratio: { share, side: "below" },
  };
}

/** Requires a value below an absolute bound. */
export function below(bound: number, text: string): Target {
  return { text, holds: (takhin) => takhin < bound };
}

/** Requires both targets. */
export function both(first: Target, second: Target): Target {
  return {
    text: `${first.text}, ${second.text}`,
    holds(takhin, kafka) {
      const outcomes = [first.holds(takhin, kafka), second.holds(takhin, kafka)];
      return outcomes.includes(false) ? false : outcomes.includes(null) ? null : true;
    },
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
    readonly note: string,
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
    const rows = [...this.figures.values()].map((entry) => this.row(entry));
    const brokers = inColumnOrder([...new Set(rows.flatMap(({ values }) => Object.keys(values)))]);
    const plots = [...this.plots.map((plot) => this.drawn(plot, brokers)), ...this.drawnPlots];
    return { title, note, reference, brokers, rows, plots };
  }

  private median(figure: string, broker: string): number | null {
    const values = this.figures.get(figure)?.values.get(broker);
    return values === undefined ? null : median(values);
  }

  private row(
    { figure, values }: { figure: Figure; values: ReadonlyMap<string, readonly number[]> },
  ): Row {
    const { name, unit, digits = 1, target } = figure;
    const ours = this.median(name, TAKHIN);
    const theirs = this.median(name, this.reference);
    return {
      name,
      unit,
      digits,
      values: Object.fromEntries(values),
      target: target === undefined ? undefined : {
        text: target.text,
        met: ours === null ? null : target.holds(ours, theirs),
        ratio: target.ratio,
      },
    };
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
