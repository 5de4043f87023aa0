/** Spawns the child processes of the tests, the compatibility checks and the benchmarks. */
import { fileURLToPath } from "node:url";

/** The project's root directory, with a trailing separator. */
export const PROJECT: string = fileURLToPath(new URL("../../../", import.meta.url));

/** The maximum length of the output that an error quotes. */
export const QUOTED_CHARS = 2000;

/** A program is missing, failed, timed out, or printed unexpected output. */
export class ProgramError extends Error {
  override name = "ProgramError";
}

export type SpawnOptions = Omit<Deno.CommandOptions, "args">;

/**
 * The developer's `TAKHIN_` variables would configure the node under test. With `DENO_COVERAGE_DIR`,
 * each Deno process would run slower and write hundreds of files.
 */
const NOT_INHERITED = /^(TAKHIN_|DENO_COVERAGE_DIR$)/;

/**
 * By default, the program runs in the project's root, without input and with piped output. Throws
 * `ProgramError` if it is missing.
 */
export function spawn(
  [program, ...args]: readonly string[],
  { env, clearEnv = false, cwd = PROJECT, ...options }: SpawnOptions = {},
): Deno.ChildProcess {
  const inherited = Object.entries(clearEnv ? {} : Deno.env.toObject())
    .filter(([name]) => !NOT_INHERITED.test(name));
  try {
    return new Deno.Command(program, {
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
      ...options,
      args,
      cwd,
      // Deno's update check starts after a delay, opens files, and can write to standard error.
      env: { ...Object.fromEntries(inherited), DENO_NO_UPDATE_CHECK: "1", ...env },
      clearEnv: true,
    }).spawn();
  } catch (cause) {
    throw new ProgramError(`failed to start ${program}: ${cause}`, { cause });
  }
}

/** Has no effect if the process has exited. */
export function sendSignal(child: Deno.ChildProcess, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof Deno.errors.NotFound)) throw error;
  }
}
