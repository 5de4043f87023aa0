/** The cells that no design can detect. Damage that is merely hard to detect does not belong here. */

interface Undetectable {
  readonly cells: RegExp;
  /** Any other problem still fails the cell. */
  readonly symptom: RegExp;
  readonly reason: string;
}

export const UNDETECTABLE: readonly Undetectable[] = [];

export function isUndetectable(cell: string, problem: string): boolean {
  return UNDETECTABLE.some(({ cells, symptom }) => cells.test(cell) && symptom.test(problem));
}
