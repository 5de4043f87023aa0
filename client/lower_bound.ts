/**
 * Totals during an outage all follow this rule: a total that lacks some of its parts is a lower
 * bound, and is reported together with the missing parts. A lower bound of 0 carries no
 * information, so it becomes null.
 */
export function lowerBound(total: number | null, isComplete: boolean): number | null {
  return total === 0 && !isComplete ? null : total;
}
