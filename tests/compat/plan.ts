/**
 * Chooses parts within a time budget: first those that protect a changed file, then the rest. The
 * order rotates with the commit, so every part is chosen eventually and a commit always gets the
 * same plan.
 */
import { LANES } from "./lanes.ts";
import type { Part } from "./parts.ts";
import { rotated } from "./rotation.ts";

type Timed = Pick<Part, "lane" | "seconds" | "protects" | "rotates">;

/** The sum of the expected durations of the rotating parts that CI runs on one commit. */
export const ROTATING_SECONDS_MAX = 200;

/** Returns the parts that protect a changed file, or all parts if `changed` is null (unknown). */
export function affectedParts(
  parts: Readonly<Record<string, Timed>>,
  changed: readonly string[] | null,
): string[] {
  return Object.keys(parts).filter((name) =>
    changed?.some((path) => parts[name].protects.some((prefix) => path.startsWith(prefix))) ?? true
  );
}

/** Estimates the total duration of the parts, in seconds. */
export function duration(
  parts: readonly { lane: Part["lane"]; seconds: number }[],
  lanes = LANES,
): number {
  const parallel = parts.filter(({ lane }) => lane === "parallel").map(({ seconds }) => seconds);
  const sequential = parts.filter(({ lane }) => lane !== "parallel").map(({ seconds }) => seconds);
  const sum = (all: readonly number[]) => all.reduce((total, each) => total + each, 0);
  return Math.max(sum(parallel) / lanes, ...parallel, 0) + sum(sequential);
}

function byPriority(
  parts: Readonly<Record<string, Timed>>,
  head: string,
  changed: readonly string[] | null,
): string[] {
  const first = affectedParts(parts, changed);
  const rest = Object.keys(parts).filter((name) => !first.includes(name));
  return [...rotated(first, head), ...rotated(rest, head)];
}

/** Returns the rotating parts that CI runs on this commit, at small size. */
export function chooseRotating(
  parts: Readonly<Record<string, Timed>>,
  head: string,
  changed: readonly string[] | null,
): string[] {
  const rotating = Object.fromEntries(Object.entries(parts).filter(([, { rotates }]) => rotates));
  let secondsLeft = ROTATING_SECONDS_MAX;
  return byPriority(rotating, head, changed).filter((name) => {
    const fits = parts[name].seconds.small <= secondsLeft;
    if (fits) secondsLeft -= parts[name].seconds.small;
    return fits;
  });
}

/** Returns the parts to run at full size, in priority order. The others run at small size. */
export function chooseFull(
  parts: Readonly<Record<string, Timed>>,
  head: string,
  changed: readonly string[] | null,
  budgetSeconds: number,
): string[] {
  const chosen: string[] = [];
  for (const name of byPriority(parts, head, changed)) {
    const full = new Set([...chosen, name]);
    const expected = Object.entries(parts).map(([name, { lane, seconds }]) => ({
      lane,
      seconds: full.has(name) ? seconds.full : seconds.small,
    }));
    if (duration(expected) <= budgetSeconds) chosen.push(name);
  }
  return chosen;
}
