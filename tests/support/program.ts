/**
 * Runs Takhin as users do: as a separate process with the permissions from `deno.json`. `TAKHIN_`
 * variables are removed from its environment, and it does not see the developer's profiles.
 *
 * Set `TEST_PROGRAM=PATH` to test a packaged build instead: the npm package's command, or the
 * output of `deno task bundle` or `deno task compile`.
 */
import { EMPTY_CONFIG_HOME } from "./config_home.ts";

const ROOT = decodeURIComponent(new URL("../../", import.meta.url).pathname);

const packagedProgram = Deno.env.get("TEST_PROGRAM");

/** Whether a packaged build is tested instead of the source. */
export const isPackagedProgram = packagedProgram !== undefined;

/**
 * Returns the command line that starts Takhin. By default, that is `deno run` with the main module.
 */
export async function programCommand(): Promise<string[]> {
  if (packagedProgram !== undefined) return [packagedProgram];
  const { tasks } = JSON.parse(await Deno.readTextFile(`${ROOT}deno.json`));
  const [, ...args] = (tasks.takhin as string).split(" ");
  return [
    Deno.execPath(),
    ...args.map((argument) => argument === "main.ts" ? `${ROOT}${argument}` : argument),
  ];
}

/** Deno's coverage directory. Each process writes hundreds of files to it. */
const COVERAGE_VARIABLE = "DENO_COVERAGE_DIR";

/** Commands whose coverage this test file has already collected. Once is enough. */
const coveredCommands = new Set<string>();

/** Returns the environment variables that the child process inherits. */
function inheritedEnvironment(command: string): Record<string, string> {
  const isCovered = coveredCommands.has(command);
  coveredCommands.add(command);
  const inherited = Object.entries(Deno.env.toObject()).filter(([name]) =>
    !name.startsWith("TAKHIN_") && !(isCovered && name === COVERAGE_VARIABLE)
  );
  return { ...Object.fromEntries(inherited), XDG_CONFIG_HOME: EMPTY_CONFIG_HOME };
}

export interface ProgramOptions {
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
  /** The working directory (default: the project root). */
  readonly cwd?: string;
  /** A wrapper command, to which Takhin's command line is appended. */
  readonly wrapper?: readonly string[];
}

/** Starts Takhin with piped standard output and standard error. */
export async function startProgram(
  args: readonly string[],
  { environment, cwd, wrapper = [] }: ProgramOptions,
  stdin: "null" | "piped",
): Promise<Deno.ChildProcess> {
  const command = [...wrapper, ...await programCommand(), ...args];
  return new Deno.Command(command[0], {
    args: command.slice(1),
    cwd: cwd ?? ROOT,
    env: { ...inheritedEnvironment(args[0] ?? ""), NO_COLOR: "1", ...environment },
    clearEnv: true,
    stdin,
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

/** A run is killed after this many milliseconds, so that it cannot block the test forever. */
const RUN_MS_MAX = 60_000;

export interface ProgramResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs Takhin until it exits. `input` is written to its standard input. */
export async function runProgram(
  args: readonly string[],
  { input, ...options }: ProgramOptions & { readonly input?: string } = {},
): Promise<ProgramResult> {
  const process = await startProgram(args, options, input === undefined ? "null" : "piped");
  const limit = setTimeout(() => process.kill("SIGKILL"), RUN_MS_MAX);
  if (input !== undefined) await new Response(input).body!.pipeTo(process.stdin);
  const { code, stdout, stderr } = await process.output();
  clearTimeout(limit);
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}
