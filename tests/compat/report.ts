/** Reports check results: one line per check, the totals, and a JSON summary. */
import { hash } from "node:crypto";
import { messageOf } from "../../sdk/runtime/thrown.ts";
import { FULL_SIZE_ONLY } from "./full_size_only.ts";
import { cached } from "./paths.ts";
import { rotated } from "./rotation.ts";

/** A check failed. */
export class CheckError extends Error {
  override name = "CheckError";
}

/** Throws `CheckError` if the condition is false. */
export function requireTrue(condition: boolean, message: string): asserts condition {
  if (!condition) throw new CheckError(message);
}

/** Throws `CheckError` with the first differing line if two strings differ. */
export function requireSame(actual: string, expected: string, what: string): void {
  if (actual === expected) return;
  const found = actual.split("\n");
  const expectedLines = expected.split("\n");
  const at = expectedLines.findIndex((line, i) => line !== found[i]);
  const line = at < 0 ? expectedLines.length : at;
  throw new CheckError(
    `${what}: line ${line + 1} is ${JSON.stringify(found[line])}, ` +
      `not ${JSON.stringify(expectedLines[line])}`,
  );
}

/** A check throws on failure, and may return a detail for the report on success. */
export type Check = () => Promise<string | void> | string | void;

/**
 * Limits for the failures that are repeated at the end: their number, and the length of each in
 * characters.
 */
const REPEATED_FAILURES_MAX = 30;
const FAILURE_LENGTH_MAX = 300;

/** The combined results of all parts. */
export class Totals {
  passed = 0;
  failed = 0;
  /** The first failures, which are repeated at the end of the output. */
  readonly failures: string[] = [];
  /** The names of the checks that could not run. CI fails unless it allows each of them. */
  readonly skips: string[] = [];
  /** The parts that omitted checks because they ran at small size. */
  readonly sampledParts = new Set<string>();

  /** Counts a failure and stores its first line. */
  fail(what: string): void {
    this.failed++;
    if (this.failures.length === REPEATED_FAILURES_MAX) return;
    this.failures.push(what.split("\n")[0].slice(0, FAILURE_LENGTH_MAX));
  }

  /** Prints the totals, writes summary.json, and returns the exit code. */
  async close(): Promise<number> {
    const { passed, failed, failures, skips, sampledParts } = this;
    const skipped = skips.length;
    await Deno.writeTextFile(
      cached("summary.json"),
      `${JSON.stringify({ passed, failed, skipped, failures, skips })}\n`,
    );
    if (sampledParts.size > 0) {
      console.log(`these parts have more checks at full size: ${[...sampledParts].join(", ")}`);
    }
    for (const failure of failures) console.log(`failed: ${failure}`);
    const tail = skipped === 0 ? "" : `, ${skipped} skipped`;
    console.log(`compat: ${passed} passed, ${failed} failed${tail}`);
    return failed === 0 && passed > 0 ? 0 : 1;
  }
}

/** Checks that take at least this long are printed with their duration. */
const LONG_MS = 3_000;

/** The number of hexadecimal digits of a seed. */
const SEED_DIGITS = 7;

/** The report of one part. Every line includes the part's name, because parts run concurrently. */
export class Report {
  private hasResults = false;
  private sampleCount = 0;
  private passed = 0;
  private isComplete = true;

  /** `commit` determines the sample at small size. It is undefined at full size. */
  constructor(
    private readonly part: string,
    private readonly totals: Totals,
    private readonly commit?: string,
    private readonly print: (line: string) => void = console.log,
  ) {}

  /** Whether the part runs at small size. */
  get isSmall(): boolean {
    return this.commit !== undefined;
  }

  /** The number of checks, or null unless the part ran at full size and all of them passed. */
  get passedInFull(): number | null {
    return this.isComplete && !this.isSmall ? this.passed : null;
  }

  /** A seed that the commit determines at small size, and that is new in each run at full size. */
  get seed(): number {
    if (this.commit === undefined) return Math.floor(Math.random() * 16 ** SEED_DIGITS);
    return Number.parseInt(this.commit.slice(0, SEED_DIGITS), 16);
  }

  /** Runs a part. It fails if it throws, or if it checks nothing. */
  async runPart(run: () => Promise<void>): Promise<void> {
    try {
      await run();
      requireTrue(this.hasResults, "it ran no check");
    } catch (error) {
      await this.check("the part completes", () => Promise.reject(error));
    }
  }

  /** Whether any part has omitted checks so far. */
  get hasOmittedChecks(): boolean {
    return this.totals.sampledParts.size > 0;
  }

  /**
   * Returns all items at full size. At small size, returns `count` of them in their original order
   * and reports the omitted ones. The sample rotates with the commit.
   */
  sample<T>(items: readonly T[], count: number, nameOf: (item: T) => string = String): T[] {
    if (this.commit === undefined) return [...items];
    // With one rotation for all samples, a nested sample would never choose some of its items.
    const key = hash("sha256", `${this.commit} ${this.part} ${this.sampleCount++}`);
    const chosen = new Set(rotated(items, key).slice(0, count));
    const omitted = items.filter((item) => !chosen.has(item)).map(nameOf);
    if (count === 0) omitted.forEach((name) => this.notRun(name));
    else if (omitted.length > 0) this.notSampled(omitted.join(", "));
    return items.filter((item) => chosen.has(item));
  }

  /** Reports checks that the small size never runs. Throws `CheckError` if they are not listed. */
  notRun(what: string): void {
    requireTrue(
      FULL_SIZE_ONLY[this.part]?.includes(what) ?? false,
      `"${what}" is omitted, but not listed in tests/compat/full_size_only.ts`,
    );
    this.notSampled(what);
  }

  /** Reports checks that this run did not choose. */
  notSampled(what: string): void {
    this.totals.sampledParts.add(this.part);
    this.note(`not run: ${what}`);
  }

  /** Runs one check and returns whether it passed. */
  async check(name: string, run: Check): Promise<boolean> {
    this.hasResults = true;
    const startMs = performance.now();
    try {
      const detail = await run();
      this.totals.passed++;
      this.passed++;
      const ms = performance.now() - startMs;
      const took = ms < LONG_MS ? "" : ` (${Math.round(ms / 1000)} s)`;
      this.print(`ok    ${this.part}: ${name}${detail ? `: ${detail}` : ""}${took}`);
      return true;
    } catch (error) {
      const trace = error instanceof TypeError || error instanceof RangeError;
      const message = `${this.part}: ${name}: ${trace ? error.stack : messageOf(error)}`;
      this.totals.fail(message);
      this.isComplete = false;
      this.print(`FAIL  ${message}`);
      return false;
    }
  }

  /** Runs dependent checks in order and stops at the first failure. */
  async checkInOrder(steps: Readonly<Record<string, Check>>): Promise<void> {
    for (const [name, run] of Object.entries(steps)) {
      if (!await this.check(name, run)) return;
    }
  }

  /** Reports a check that cannot run, with the reason. */
  skip(name: string, reason: string): void {
    this.hasResults = true;
    this.isComplete = false;
    this.totals.skips.push(`${this.part}: ${name}`);
    this.print(`skip  ${this.part}: ${name}: ${reason}`);
  }

  note(text: string): void {
    this.print(`      ${this.part}: ${text}`);
  }
}
