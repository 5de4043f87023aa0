/**
 * Scans the versions of a subject without blocking the event loop.
 *
 * An operation must compute its result from one state (ADR 9), so it cannot yield halfway. Instead, a long
 * scan aborts the operation and continues incrementally. The operation then runs again on the latest
 * state, and skips the versions that the scan has ruled out.
 */
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { runToCompletion, type Steps } from "../../../lib/async/steps.ts";
import type { ParsedSchema } from "../schemas/parsed_schema.ts";
import { RegistryError } from "./errors.ts";
import type { StoredSchema } from "./state.ts";

/** Further scans run synchronously, so that an operation ends even if its subject keeps changing. */
const RESTARTS_MAX = 20;

/** Aborts an operation, which must run again once `finished` resolves. */
export class ScanPendingError extends Error {
  constructor(readonly finished: Promise<unknown>) {
    super("A scan of schema versions is still in progress");
  }
}

/** The scans of one operation. Without a scheduler, they run synchronously. */
export class VersionScans {
  private readonly ruledOut = new Map<ParsedSchema, Map<string, Set<StoredSchema>>>();
  private restarts = 0;

  constructor(private readonly scheduler?: Pick<Scheduler, "run">) {}

  /**
   * Returns the result of `test` for the newest version for which it is not null. That result must depend
   * only on the version, `schema` and `testName`. Throws `ScanPendingError`.
   */
  findLast<T>(
    versions: readonly StoredSchema[],
    schema: ParsedSchema,
    testName: string,
    test: (version: StoredSchema) => T | null,
  ): T | null {
    const ruledOut = this.ruledOut.getOrInsertComputed(schema, () => new Map())
      .getOrInsertComputed(testName, () => new Set());
    const steps = scan(versions.filter((each) => !ruledOut.has(each)), ruledOut, test);
    if (this.scheduler === undefined || this.restarts >= RESTARTS_MAX) {
      return runToCompletion(steps);
    }
    const result = this.scheduler.run(steps);
    if (!(result instanceof Promise)) return result;
    this.restarts++;
    throw new ScanPendingError(result.catch((error) => {
      // The version may have been deleted during the scan. If not, the next run throws this error again.
      if (!(error instanceof RegistryError)) throw error;
    }));
  }
}

function* scan<T>(
  versions: readonly StoredSchema[],
  ruledOut: Set<StoredSchema>,
  test: (version: StoredSchema) => T | null,
): Steps<T | null> {
  for (let i = versions.length - 1; i >= 0; i--) {
    const result = test(versions[i]);
    if (result !== null) return result;
    ruledOut.add(versions[i]);
    if (i > 0) yield;
  }
  return null;
}
