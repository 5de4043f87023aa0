/** Checks that a parser returns a value or its own error, within bounds of memory and work. */
import { Buffer } from "node:buffer";
import { createContext, Script } from "node:vm";
import { threadCpuMs } from "../../lib/os/process_usage.ts";
import { expand } from "./inputs.ts";

export interface Target {
  readonly name: string;
  /** May return a promise. */
  readonly parse: (input: string) => unknown;
  /** The parser's own errors: classes, or patterns for the message if the runtime also throws that class. */
  readonly errors: readonly (RegExp | (new (...args: never[]) => Error))[];
  /** Templates (see `inputs.ts`) that are valid with one repetition. */
  readonly samples: readonly string[];
  /** Templates that once failed, each with a size at which that fault cannot pass or finish. */
  readonly regressions?: readonly (readonly [template: string, size: number])[];
}

export interface Outcome {
  readonly problem: string | null;
  readonly cpuMs: number;
}

export const KIB = 1024;
export const MIB = 1024 * KIB;

const MEMORY_BYTES_MAX = 256 * MIB;
const MEMORY_BYTES_PER_CHARACTER_MAX = 512;
const MESSAGE_CHARACTERS_MAX = 120;

export const TIMED_OUT = "it does not finish";

export const bytesOf = (input: string): Uint8Array => new Uint8Array(Buffer.from(input, "latin1"));
export const inputOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
export const utf8Of = (input: string): Uint8Array => new TextEncoder().encode(input);

/** Unlike a timer, the timeout of a script interrupts synchronous code, including a regular expression. */
const script = new Script("run()");
const context = createContext({});

function usedBytes(): number {
  const { heapUsed, external } = Deno.memoryUsage();
  return heapUsed + external;
}

function problemOf({ errors }: Target, error: unknown): string | null {
  const { code, message, stack } = Object(error);
  if (code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return TIMED_OUT;
  if (errors.some((own) => own instanceof RegExp ? own.test(message) : error instanceof own)) {
    return null;
  }
  const location = /^ +at .*file:.*\/(\w+\.ts:\d+)/m.exec(stack)?.[1];
  return `${location}: ${String(error).slice(0, MESSAGE_CHARACTERS_MAX)}`;
}

/** Parses one input. The timeout covers an asynchronous parser only up to its first `await`. */
export async function check(
  target: Target,
  template: string,
  size: number,
  timeoutMs: number,
): Promise<Outcome> {
  const input = expand(template, size);
  const bytesMax = usedBytes() + MEMORY_BYTES_MAX + MEMORY_BYTES_PER_CHARACTER_MAX * input.length;
  const startMs = threadCpuMs();
  let problem: string | null = null;
  try {
    context.run = () => target.parse(input);
    await script.runInContext(context, { timeout: timeoutMs, displayErrors: false });
  } catch (error) {
    problem = problemOf(target, error);
  }
  const cpuMs = threadCpuMs() - startMs;
  if (usedBytes() > bytesMax) problem ??= "it allocates too much memory";
  return { problem, cpuMs };
}

/** The second line can be pasted into the target's `regressions`. */
export function describeFailure(
  { name }: Target,
  problem: string,
  template: string,
  size: number,
): string {
  return `${name}: ${problem}\n  ${JSON.stringify([template, size])}`;
}
