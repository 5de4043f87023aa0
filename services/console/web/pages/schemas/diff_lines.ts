/** A line diff, with long unchanged runs folded. */
import { diffArrays } from "diff";

/** Unchanged lines that are shown before and after each change. */
const CONTEXT_LINES = 4;

/** The comparison takes quadratic time in the number of changed lines. */
const CHANGED_LINES_MAX = 3_000;

export interface Hunk {
  readonly kind: "added" | "removed" | "same" | "folded";
  readonly lines: readonly string[];
}

function fold(lines: readonly string[], isFirst: boolean, isLast: boolean): Hunk[] {
  const from = isFirst ? 0 : CONTEXT_LINES;
  const to = lines.length - (isLast ? 0 : CONTEXT_LINES);
  if (to - from <= CONTEXT_LINES) return [{ kind: "same", lines }];
  return [
    { kind: "same", lines: lines.slice(0, from) },
    { kind: "folded", lines: lines.slice(from, to) },
    { kind: "same", lines: lines.slice(to) },
  ];
}

/** A JSON member gains a comma when another one follows it, which is not a change. */
function isSameLine(a: string, b: string): boolean {
  return a === b || a === `${b},` || b === `${a},`;
}

/** Returns null if too many lines differ. */
export function diffLines(before: string, after: string): Hunk[] | null {
  const changes = diffArrays(before.trimEnd().split("\n"), after.trimEnd().split("\n"), {
    comparator: isSameLine,
    maxEditLength: CHANGED_LINES_MAX,
  });
  return changes?.flatMap(({ added, removed, value: lines }, i): Hunk[] =>
    added || removed
      ? [{ kind: added ? "added" : "removed", lines }]
      : fold(lines, i === 0, i === changes.length - 1)
  ) ?? null;
}
