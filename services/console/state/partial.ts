/** The rule for totals during an outage. */
export { lowerBound } from "../../../client/lower_bound.ts";
