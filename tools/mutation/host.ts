/**
 * A process that loads test files once and then runs single tests on request. It replaces
 * `Deno.test`, because starting `deno test` takes a thousand times as long as most tests.
 *
 * Usage: host.ts SCRATCH_FILE
 */
import process from "node:process";
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { fc } from "../../lib/testing/fast_check.ts";
import { type Request, type Response, RESPONSE_PREFIX } from "./host_process.ts";
import { activate, NO_MUTANT } from "./switches.ts";

interface Definition {
  readonly name: string;
  readonly ignore?: boolean;
  readonly fn: (context: unknown) => unknown;
}

/** Accepts the overloads of `Deno.test` and `TestContext.step`. */
function definitionOf(args: readonly unknown[]): Definition {
  const parts = args.map((arg) =>
    typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
  );
  return Object.assign({}, ...parts);
}

async function run({ name, ignore, fn }: Definition): Promise<boolean> {
  if (!ignore) await fn({ name, step: (...args: unknown[]) => run(definitionOf(args)) });
  return !ignore;
}

const testsByFile = new Map<string, Definition[]>();

async function load(file: string): Promise<Definition[]> {
  if (!testsByFile.has(file)) {
    const tests: Definition[] = [];
    const value = (...args: unknown[]) => tests.push(definitionOf(args));
    Object.defineProperty(Deno, "test", { value });
    await import(pathToFileURL(file).href);
    testsByFile.set(file, tests);
  }
  return testsByFile.get(file)!;
}

async function handle({ file, index, mutant = NO_MUTANT }: Request): Promise<Response> {
  const triggered = activate(mutant, Deno.args[0]);
  try {
    const tests = await load(file);
    if (index === undefined) return { names: tests.map(({ name }) => name) };
    await run(tests[index]);
    return { triggered: triggered() };
  } catch (error) {
    return { failure: String(error) };
  } finally {
    // Work that the test has left running must not block the next request.
    activate(NO_MUTANT, Deno.args[0]);
    await setImmediate();
  }
}

// Shrinking a counterexample can take minutes.
fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });
// Tests may replace it.
const { log } = console;
for await (const line of createInterface({ input: process.stdin })) {
  log(`\n${RESPONSE_PREFIX}${JSON.stringify(await handle(JSON.parse(line)))}`);
}
Deno.exit();
