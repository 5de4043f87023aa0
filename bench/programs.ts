/** Runs external programs with a timeout and captures their output. */

/** The default timeout. */
const TIMEOUT_MS = 600_000;

/** The maximum length of the output that an error message includes. */
const QUOTED_CHARS = 2000;

/** A program is missing, failed, timed out, or printed unexpected output. */
export class ProgramError extends Error {
  override name = "ProgramError";
}

/** This machine lacks something that a part needs. The part is skipped and reports nothing. */
export class UnsupportedError extends Error {
  override name = "UnsupportedError";
}

export interface RunOptions {
  readonly directory?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

/**
 * Runs a program and returns its stdout followed by its stderr. Throws `ProgramError` if it fails.
 */
export async function run(
  [program, ...args]: readonly string[],
  { directory, environment, timeoutMs = TIMEOUT_MS }: RunOptions = {},
): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  let output: Deno.CommandOutput;
  try {
    output = await new Deno.Command(program, {
      args,
      cwd: directory,
      env: environment,
      signal,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).output();
  } catch (error) {
    throw new ProgramError(`failed to run ${program}: ${(error as Error).message}`);
  }
  const decoder = new TextDecoder();
  const text = decoder.decode(output.stdout) + decoder.decode(output.stderr);
  if (signal.aborted) throw new ProgramError(`${program} timed out after ${timeoutMs} ms`);
  if (!output.success) {
    throw new ProgramError(
      `${program} ${args.join(" ")} exited with code ${output.code}: ` +
        `${text.slice(-QUOTED_CHARS)}`,
    );
  }
  return text;
}

/**
 * Returns the last match of `pattern`, which must have the `g` flag. Throws `ProgramError` if
 * nothing matches.
 */
export function lastMatch(program: string, text: string, pattern: RegExp): RegExpMatchArray {
  const match = [...text.matchAll(pattern)].at(-1);
  if (match !== undefined) return match;
  throw new ProgramError(
    `unexpected output from ${program}: ${text.slice(-QUOTED_CHARS)}`,
  );
}
