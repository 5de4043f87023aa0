/**
 * The one rule for totals during an outage: a total that lacks some of its parts is a lower bound, reported
 * together with the names of the missing parts. A lower bound of 0 carries no information, so it is null.
 */
export function lowerBound(total: number | null, isComplete: boolean): number | null {
  return total === 0 && !isComplete ? null : total;
}
