/**
 * Limits the number of series in a scrape. Families are ordered by priority, and each is included
 * entirely or not at all. To avoid flapping, an omitted family returns only when it needs at most
 * 80 percent of the remaining capacity.
 */
import type { Family } from "./family.ts";

const READMISSION_RATIO = 0.8;

export class SeriesLimiter {
  private omitted: ReadonlySet<string> = new Set();

  /** `onOmitted` is called with the families that are newly omitted. */
  constructor(
    private readonly seriesMax: () => number,
    private readonly onOmitted: (names: readonly string[]) => void,
  ) {}

  /** Splits the families into those that fit and those that are omitted. */
  select(families: readonly Family[]): { served: Family[]; omitted: Family[] } {
    let remaining = this.seriesMax();
    const served: Family[] = [];
    const omitted: Family[] = [];
    for (const family of families) {
      const limit = this.omitted.has(family.name) ? remaining * READMISSION_RATIO : remaining;
      if (family.count > limit) omitted.push(family);
      else {
        served.push(family);
        remaining -= family.count;
      }
    }
    const names = omitted.map(({ name }) => name);
    const newlyOmitted = names.filter((name) => !this.omitted.has(name));
    this.omitted = new Set(names);
    if (newlyOmitted.length > 0) this.onOmitted(newlyOmitted);
    return { served, omitted };
  }
}
