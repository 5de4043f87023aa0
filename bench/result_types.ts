/** The format in which results are stored in `bench/results.json`. */

export interface Axis {
  readonly label: string;
  readonly log?: boolean;
}

export interface Line {
  readonly broker: string;
  /** Distinguishes the lines if a plot has several per broker. */
  readonly name?: string;
  readonly dashed?: boolean;
  readonly points: readonly (readonly [x: number, y: number])[];
}

export interface Plot {
  readonly name: string;
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly lines: readonly Line[];
}

export interface Row {
  readonly name: string;
  readonly unit: string;
  readonly digits: number;
  /** Overrides the direction that the unit implies. */
  readonly better?: "higher" | "lower" | "neither";
  /** One value per round, by broker. */
  readonly values: Readonly<Record<string, readonly number[]>>;
  readonly target?: {
    readonly text: string;
    /** Null if a value that the comparison needs was not measured. */
    readonly met: boolean | null;
  };
}

/** Hardware and software versions, as table rows of a name and a value. */
export type Environment = readonly (readonly string[])[];

/** How a section was measured. */
export interface Run {
  readonly version: string;
  readonly commit: string;
  readonly rounds: number;
  readonly date?: string;
  readonly seconds?: number;
  /** Set if the part is not in a full run. */
  readonly extra?: true;
  /** The rows that differ from the report's environment. */
  readonly environment?: Environment;
}

export interface Section {
  readonly title: string;
  /** The name of the part on the command line. */
  readonly part?: string;
  readonly run?: Run;
  readonly note: string;
  /** The broker or baseline that Takhin is compared with. */
  readonly reference: string;
  readonly brokers: readonly string[];
  readonly rows: readonly Row[];
  readonly plots: readonly Plot[];
}

/** A section that is already formatted as Markdown. */
export interface TextSection {
  readonly title: string;
  /** The name of the part on the command line. */
  readonly part?: string;
  readonly run?: Run;
  readonly text: string;
}
