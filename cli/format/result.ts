/** Prints the result of a command as text or, with `--json`, as one line of JSON. */
import type { Arguments } from "../../lib/text/args.ts";
import { printLine } from "./output.ts";

/** A table shows this for a value that exists but could not be read. A dash means that there is none. */
export const UNKNOWN = "unknown";

export function printJson(result: object): void {
  printLine(JSON.stringify(result));
}

export function printResult(args: Arguments, result: object, text: string): void {
  if (args.has("json")) printJson(result);
  else printLine(text);
}
