/**
 * Takhin's command line and environment. It runs as users run it: as a separate process with the
 * permissions from `deno.json`.
 *
 * Set `TEST_PROGRAM=PATH` to test a packaged build instead: the npm package's command, or the
 * output of `deno task bundle` or `deno task compile`. Set `TEST_AGED=1` to make its counters wrap.
 */
import { resolve } from "node:path";
import { agedEnvironment } from "../aging/aged_environment.ts";
import { EMPTY_CONFIG_HOME, TEST_STATE_HOME } from "../config_home.ts";
import { type ProgramResult, runText } from "./run.ts";
import { PROJECT, spawn, type SpawnOptions } from "./spawn.ts";

const RUN_TIMEOUT_MS = 60_000;

const packagedProgram = Deno.env.get("TEST_PROGRAM");

const aging = Deno.env.get("TEST_AGED") === "1" ? agedEnvironment() : {};

/** Whether a packaged build is tested instead of the source. */
export const isPackagedProgram = packagedProgram !== undefined;

/** The message that a node logs once it serves requests. */
export const TAKHIN_READY = "takhin is ready";

/** Hides the developer's profiles, and keeps nodes from writing to the home directory. */
export const TAKHIN_ENV = {
  XDG_CONFIG_HOME: EMPTY_CONFIG_HOME,
  XDG_STATE_HOME: TEST_STATE_HOME,
  NO_COLOR: "1",
} as const;

/** Returns the command line of `deno task takhin` in a checkout. */
export function sourceCommand(project: string): string[] {
  const { tasks } = JSON.parse(Deno.readTextFileSync(resolve(project, "deno.json")));
  const [, ...args] = (tasks.takhin as string).split(" ");
  return [
    Deno.execPath(),
    ...args.map((word) => word === "main.ts" ? resolve(project, word) : word),
  ];
}

/** Returns the command line of the build under test. */
export function takhinCommand(...args: string[]): string[] {
  return [...packagedProgram === undefined ? sourceCommand(PROJECT) : [packagedProgram], ...args];
}

/** Returns the arguments that start a node with these configs. Null omits a key. */
export function startArguments(configs: Readonly<Record<string, string | null>>): string[] {
  const entries = Object.entries(configs).filter(([, value]) => value !== null);
  return ["start", ...entries.flatMap(([key, value]) => ["--set", `${key}=${value}`])];
}

export interface ProgramOptions extends Pick<SpawnOptions, "cwd" | "stdin"> {
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
  /** A wrapper command, to which Takhin's command line is appended. */
  readonly wrapper?: readonly string[];
}

/** Returns the arguments for `spawn`, `run` or `RunningProgram`. */
export function takhinInvocation(
  args: readonly string[],
  { environment, cwd, stdin = "null", wrapper = [] }: ProgramOptions = {},
): [command: string[], options: SpawnOptions] {
  const env = { ...TAKHIN_ENV, ...aging, ...environment };
  return [[...wrapper, ...takhinCommand(...args)], { cwd, env, stdin }];
}

/** Starts Takhin unsupervised, for tests that control its standard streams. */
export function startProgram(args: readonly string[], options?: ProgramOptions): Deno.ChildProcess {
  return spawn(...takhinInvocation(args, options));
}

/** Runs Takhin until it exits. `input` is written to its standard input. */
export function runProgram(
  args: readonly string[],
  { input, ...programOptions }: ProgramOptions & { readonly input?: string } = {},
): Promise<ProgramResult> {
  const [command, options] = takhinInvocation(args, programOptions);
  return runText(command, { ...options, input, timeoutMs: RUN_TIMEOUT_MS });
}
