/** Turns the outcomes of a run into the rows of its column. */
import { count, shareWithin } from "../faults/figures.ts";
import type { PacedLoad } from "../faults/paced_load.ts";
import { LATE_MS, slowestOf } from "../faults/write_log.ts";
import { atMost, type Reading } from "../results.ts";
import type { Outcome } from "./failover_run.ts";
import { KILL } from "./steps.ts";

const mostMovesOf = (outcomes: readonly Outcome[]): number =>
  Math.max(...outcomes.map(({ moves }) => moves));

/** Compares the pauses with the kill, if both were measured. */
function comparisonFigures(outcomes: readonly Outcome[]): Reading[] {
  const kill = outcomes.find(({ kind }) => kind === KILL);
  const pauses = outcomes.filter(({ kind, role }) => kind !== KILL && role !== null);
  if (kill === undefined || pauses.length === 0) return [];
  const costlier = pauses.filter(({ moves }) => moves > kill.moves).length;
  return [
    count("pauses with more leader moves than the kill", "pauses", costlier, { target: atMost(0) }),
  ];
}

/** A row that covers several nodes has the moves of the worst, and the writes of all. */
function stepFigures(outcomes: readonly Outcome[], load: PacedLoad): Reading[] {
  const byName = Map.groupBy(
    outcomes,
    ({ kind, role }) => role === null ? kind : `${kind}, ${role}`,
  );
  return [...byName].flatMap(([name, group]) => {
    const writes = group.flatMap(({ period }) => load.dueIn(period).flat());
    const ofOnePartition = Math.max(...group.map((outcome) => outcome.movesOfOnePartition));
    return [
      count(`${name}: leader moves`, "moves", mostMovesOf(group)),
      count(`${name}: most moves of one partition`, "moves", ofOnePartition),
      count(`${name}: slowest write`, "ms", Math.round(slowestOf(writes).latencyMs)),
      shareWithin(`${name}: writes within ${LATE_MS / 1000} s`, writes, LATE_MS),
    ];
  });
}

export function outcomeFigures(outcomes: readonly Outcome[], load: PacedLoad): Reading[] {
  if (outcomes.length === 0) return [];
  const lifts = outcomes.filter(({ wasLimitLifted }) => wasLimitLifted).length;
  return [
    ...comparisonFigures(outcomes),
    count("steps that settled only without the CPU limit", "steps", lifts, { target: atMost(0) }),
    ...stepFigures(outcomes, load),
  ];
}
