/**
 * Checks that an output topic's committed records are its input, moved exactly once.
 * See processor.ts.
 */
import { CheckError } from "../report.ts";

export interface OutputSummary {
  readonly records: number;
  readonly transactions: number;
}

/**
 * Checks the `PARTITION VALUE` lines of an output topic. Input partition i has the numbers from 0
 * to `counts[i] - 1`. Throws `CheckError` on the first violation.
 */
export function checkOutput(lines: Iterable<string>, counts: readonly number[]): OutputSummary {
  /** The next expected number, by kind and origin. */
  const next = new Map<string, number>();
  const transactions = new Map<string, { size: number; found: number }>();
  let records = 0;
  for (const line of lines) {
    const [partition, kind, origin, value, transaction, size] = line.split(" ");
    const expectedPartition = kind === "o" ? Number(origin) : (Number(origin) + 1) % counts.length;
    if (Number(partition) !== expectedPartition) {
      throw new CheckError(`"${line}" is in the wrong partition`);
    }
    const key = `${kind} of ${origin}`;
    const expected = next.get(key) ?? 0;
    if (Number(value) !== expected) {
      const problem = Number(value) < expected ? "is duplicated or late" : "is too early";
      throw new CheckError(`"${line}" ${problem}: expected ${expected} for ${key}`);
    }
    next.set(key, expected + 1);
    const existing = transactions.get(transaction);
    if (existing === undefined) transactions.set(transaction, { size: Number(size), found: 1 });
    else existing.found++;
    records++;
  }
  for (const [origin, count] of counts.entries()) {
    for (const kind of ["o", "c"]) {
      const found = next.get(`${kind} of ${origin}`) ?? 0;
      if (found !== count) {
        throw new CheckError(
          `found ${found} of ${count} "${kind}" records from partition ${origin}`,
        );
      }
    }
  }
  for (const [name, { size, found }] of transactions) {
    if (found !== size) {
      throw new CheckError(`found ${found} of ${size} records of transaction ${name}`);
    }
  }
  return { records, transactions: transactions.size };
}
