/** Launches a program in the background, with its output redirected to a file. */
import { joinPath } from "../../lib/fs/files.ts";

/**
 * Returns a command that appends its output to `output.log` in `directory`. The shell only
 * redirects and then calls `exec`, so the process ID is the program's.
 */
export function background(
  directory: string,
  args: readonly string[],
  options: { readonly cwd?: string } = {},
): Deno.Command {
  const output = joinPath(directory, "output.log");
  return new Deno.Command("/bin/sh", {
    args: ["-c", 'exec "$@" >>"$0" 2>&1', output, ...args],
    cwd: options.cwd,
    stdin: "null",
    stdout: "null",
    stderr: "null",
  });
}
