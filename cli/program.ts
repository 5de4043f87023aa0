/** The entry point of the command-line interface. It loads only the command that it runs. */
import "./generated/program_imports.js";
import { COMMAND_TABLE } from "./command_table.ts";
import { runProgram } from "./run_program.ts";

/** Runs the program. Returns its exit code. */
export function main(args: readonly string[]): Promise<number> {
  const words = args[0] === "--version" ? args.with(0, "version") : args;
  return runProgram(COMMAND_TABLE, words, async () => (await import("./overview.ts")).OVERVIEW);
}
