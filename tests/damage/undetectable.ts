/**
 * The cells whose damage cannot be detected, or not before a client sees it. Damage that is merely
 * hard to detect does not belong here.
 *
 * Two more cases are undetectable, and have no cell:
 * - A single node crashes, and the records after its last fsync are then shortened or zeroed. A power
 *   failure leaves the same files (ADR 6).
 * - A single node's whole data directory is replaced by an older copy. Nothing else knows of the
 *   later records.
 */

interface Undetectable {
  readonly cells: RegExp;
  /** Matches the description of the injected change. */
  readonly change: RegExp;
  /** Any other problem still fails the cell. */
  readonly symptom: RegExp;
  readonly reason: string;
}

export const UNDETECTABLE: readonly Undetectable[] = [{
  cells:
    /^(leader|single)\/running\/(plain|compacted|transactional|tiered)\/\w+\.log\/flipped-bit$/,
  change: /\((base offset|epoch) of batch/,
  symptom: /^immediately: /,
  reason: "A zero-copy fetch does not parse the batches after its first one, and the CRC that " +
    "clients check covers neither the base offset nor the leader epoch. The next scrub finds it.",
}];

export function isUndetectable(cell: string, change: string, problem: string): boolean {
  return UNDETECTABLE.some((entry) =>
    entry.cells.test(cell) && entry.change.test(change) && entry.symptom.test(problem)
  );
}
