/** The `--dry-run` option, which every destructive command has (ADR 53). */
import { ArgumentError, type Arguments } from "../lib/text/args.ts";
import { type Command, ExitCode } from "./command.ts";
import { printError } from "./format/output.ts";
import { printResult } from "./format/result.ts";

export const DRY_RUN_OPTION = { summary: "Show the changes without applying them" } as const;

export const NOTHING_CHANGED = "Dry run: nothing was changed.";

/** Prints what a command would do, and returns its exit code. */
export function reportDryRun(args: Arguments, result: object, ...lines: string[]): number {
  printResult(args, { ...result, dryRun: true }, lines.join("\n"));
  if (!args.has("json")) printError(NOTHING_CHANGED);
  return ExitCode.OK;
}

/** Adds `--dry-run` to a command that changes nothing without `flag`. */
export function withExplicitDryRun(command: Command, flag: "execute" | "apply"): Command {
  const summary = `Only show the changes (default, unless --${flag} is set)`;
  return {
    ...command,
    options: { ...command.options, "dry-run": { summary } },
    run(args) {
      if (args.has("dry-run") && args.has(flag)) {
        throw new ArgumentError(`--dry-run and --${flag} cannot be combined; omit one of them`);
      }
      return command.run(args);
    },
  };
}
