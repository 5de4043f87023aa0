/**
 * Type declarations for the parts of `@std/cli/parse-args` that are used. Its npm build has none.
 */
export interface ParseOptions {
  readonly string?: readonly string[];
  readonly collect?: readonly string[];
}
export function parseArgs(
  args: readonly string[],
  options: ParseOptions,
): Record<string, unknown> & { _: (string | number)[] };
