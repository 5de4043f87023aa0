/** Evaluates the published targets against recorded results. */
import type { Row, Run, Section, TextSection } from "../result_types.ts";
import { KAFKA, median, TAKHIN, type Target } from "../results.ts";
import { OTHER_TARGETS, type PublishedTarget, STANDING_TARGETS } from "../targets.ts";
import { findSection } from "./figures.ts";

/** A result is inconclusive if the median meets the target, but some pair of rounds does not. */
export type Verdict = "met" | "inconclusive" | "missed";

export interface TargetOutcome extends PublishedTarget {
  /** The recorded row, in the unit of the target. */
  readonly row: Row;
  readonly run?: Run;
  readonly verdict: Verdict;
}

function convert(row: Row, { conversion }: PublishedTarget): Row {
  if (conversion === undefined) return row;
  const { unit, digits, factor } = conversion;
  const values = Object.entries(row.values)
    .map(([broker, rounds]) => [broker, rounds.map((value) => value * factor)]);
  return { ...row, unit, digits, values: Object.fromEntries(values) };
}

/** Returns null if a value that the target needs was not measured. */
function verdictOf({ values }: Row, target: Target): Verdict | null {
  if (!(TAKHIN in values)) return null;
  const ours = values[TAKHIN];
  const theirs = KAFKA in values ? values[KAFKA] : null;
  const medianHolds = target.holds(median(ours), theirs && median(theirs));
  if (medianHolds === null) return null;
  if (!medianHolds) return "missed";
  const allHold = ours.every((value) =>
    (theirs ?? [null]).every((other) => target.holds(value, other))
  );
  return allHold ? "met" : "inconclusive";
}

/** Omits the targets that have no results, as happens while a run is in progress. */
export function targetOutcomes(
  sections: readonly (Section | TextSection)[],
  targets: readonly PublishedTarget[] = [...STANDING_TARGETS, ...OTHER_TARGETS],
): TargetOutcome[] {
  return targets.flatMap((published) => {
    const [title, name] = published.source;
    const section = findSection(sections, title);
    const recorded = section?.rows.find((each) => each.name === name);
    if (recorded === undefined) return [];
    const row = convert(recorded, published);
    const verdict = verdictOf(row, published.target);
    return verdict === null ? [] : [{ ...published, row, run: section?.run, verdict }];
  });
}
