/**
 * Summarizes a CI run: line coverage from an lcov file, and the numbers of passed, failed and
 * skipped tests from the reports of `deno test` (JUnit) and `compat` (JSON).
 *
 * Usage: ci_summary.ts LCOV JUNIT COMPAT_JSON. Exits with code 1 if a test failed, a file is
 * missing, or coverage is too low.
 */

/** The minimum line coverage of the default test run. */
const LINE_COVERAGE_MIN = 0.8;

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** Returns the covered and total line counts of an lcov file (`LH` and `LF` records). */
export function lineCoverage(lcov: string): { covered: number; lines: number } {
  const sum = (record: string) =>
    [...lcov.matchAll(new RegExp(`^${record}:(\\d+)$`, "gm"))]
      .reduce((total, [, count]) => total + Number(count), 0);
  return { covered: sum("LH"), lines: sum("LF") };
}

/** Returns the `<testcase>` elements of a JUnit file, including their content. */
function parseTestCases(xml: string): string[] {
  return [...xml.matchAll(/<testcase\b(?:[^>]*\/>|[\s\S]*?<\/testcase>)/g)].map(([text]) => text);
}

const hasFailed = (testCase: string) => /<(failure|error)\b/.test(testCase);

export function junitCounts(xml: string): Counts {
  const cases = parseTestCases(xml);
  const failed = cases.filter(hasFailed).length;
  const skipped = cases.filter((text) => /<skipped\b/.test(text)).length;
  return { passed: cases.length - failed - skipped, failed, skipped };
}

/** Returns the names of the failed test cases in a JUnit file. */
export function junitFailures(xml: string): string[] {
  return parseTestCases(xml).filter(hasFailed).map((text) => /\bname="([^"]*)"/.exec(text)![1]);
}

export function addCounts(a: Counts, b: Counts): Counts {
  return {
    passed: a.passed + b.passed,
    failed: a.failed + b.failed,
    skipped: a.skipped + b.skipped,
  };
}

/** Reads the output file of an earlier step. Prints an error and returns null if it is missing. */
function read(path: string): string | null {
  try {
    return Deno.readTextFileSync(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    console.error(`${path} is missing: the step that writes it did not finish`);
    return null;
  }
}

const MISSING: Counts = { passed: 0, failed: 1, skipped: 0 };

function main([lcovPath, junitPath, compatPath]: readonly string[]): number {
  const lcov = read(lcovPath);
  const junit = read(junitPath);
  const compat = read(compatPath);
  const { covered, lines } = lineCoverage(lcov ?? "");
  const coverage = lines === 0 ? 0 : covered / lines;
  console.log(`line coverage: ${(coverage * 100).toFixed(1)} % (${covered} of ${lines} lines)`);
  const isCoverageMet = coverage >= LINE_COVERAGE_MIN;
  if (!isCoverageMet) {
    console.error(`line coverage is below the minimum of ${LINE_COVERAGE_MIN * 100} %`);
  }
  const { failures = [], ...compatCounts } = compat === null
    ? { ...MISSING, failures: [compatPath] }
    : JSON.parse(compat) as Counts & { readonly failures?: string[] };
  const counts = addCounts(junit === null ? MISSING : junitCounts(junit), compatCounts);
  // Repeat the failures, so that they are visible at the end of the CI log.
  for (const failure of [...junitFailures(junit ?? ""), ...failures]) {
    console.log(`failed: ${failure}`);
  }
  console.log(
    `tests: ${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`,
  );
  return counts.failed === 0 && isCoverageMet ? 0 : 1;
}

if (import.meta.main) Deno.exit(main(Deno.args));
