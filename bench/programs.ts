/** Redirects and parses the output of the benchmarks' programs. */
import { joinPath } from "../lib/fs/files.ts";
import { ProgramError, QUOTED_CHARS } from "../tests/support/processes/spawn.ts";

/** This machine lacks something that a part needs. The part is skipped and reports nothing. */
export class UnsupportedError extends Error {
  override name = "UnsupportedError";
}

/**
 * Returns a command that appends its output to `output.log` in `directory`, so that the measuring
 * process spends no time on it. The shell calls `exec`, so the process ID is the program's.
 */
export function withOutputFile(directory: string, command: readonly string[]): string[] {
  return ["/bin/sh", "-c", 'exec "$@" >>"$0" 2>&1', joinPath(directory, "output.log"), ...command];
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
