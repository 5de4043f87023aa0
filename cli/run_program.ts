/** Dispatches the command line to a command and reports its failures. */
import { AddressError } from "../client/address.ts";
import { ConfigError } from "../config/parse.ts";
import { addonProblem } from "../lib/os/runtime.ts";
import {
  ArgumentError,
  type Arguments,
  readArguments,
  rejectPastedOption,
  UnknownOptionError,
} from "../lib/text/args.ts";
import { ConnectionError } from "../peers/connection_error.ts";
import { errorName, KafkaError } from "../protocol/errors.ts";
import {
  columns,
  type Command,
  type CommandEntry,
  ExitCode,
  formatHelp,
  InputError,
  PROGRAM,
} from "./command.ts";
import { findCommand, unknownCommand } from "./find_command.ts";
import { OutputClosedError, print, printError } from "./format/output.ts";

function commandList(commands: readonly CommandEntry[]): string {
  const rows = commands.map(({ name, summary }) => [`  ${name}`, summary] as const);
  return `${
    [
      `Usage: ${PROGRAM} COMMAND [ARGUMENT]...`,
      "",
      "A Kafka-compatible streaming platform.",
      "",
      "Commands:",
      ...columns(rows),
      "",
      `Run \`${PROGRAM} COMMAND --help\` for the options of a command.`,
      "Exit codes: 0 success, 1 failure, 2 invalid command line or configuration.",
    ].join("\n")
  }\n`;
}

/**
 * Runs the command that the leading arguments name. Returns the exit code. An overview replaces the
 * list of all commands in the top-level help.
 */
export async function runProgram(
  commands: readonly CommandEntry[],
  args: readonly string[],
  loadOverview?: () => Promise<string>,
): Promise<number> {
  try {
    return await runCommand(commands, args, loadOverview);
  } catch (error) {
    if (error instanceof OutputClosedError) return ExitCode.OK;
    if (
      error instanceof ArgumentError || error instanceof AddressError ||
      error instanceof ConfigError
    ) {
      printError(`${PROGRAM}: ${error.message}`);
      return ExitCode.USAGE;
    }
    const problem = Deno.build.standalone ? addonProblem(error) : null;
    printError(`${PROGRAM}: ${problem ?? describeFailure(error)}`);
    return problem === null ? ExitCode.FAILED : ExitCode.USAGE;
  }
}

async function runCommand(
  commands: readonly CommandEntry[],
  args: readonly string[],
  loadOverview?: () => Promise<string>,
): Promise<number> {
  if (args[0] === "__complete") {
    return await (await import("./completion/respond.ts")).respond(commands, args.slice(1));
  }
  const words = args[0] === "help" ? args.slice(1) : args;
  const found = findCommand(commands, words);
  const options = args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
  const wantsHelp = options.includes("--help") || options.includes("-h") || args[0] === "help";
  if (found === null) {
    for (const word of options) rejectPastedOption(word, {});
    const group = commands.filter(({ name }) => name.startsWith(`${words[0]} `));
    if (wantsHelp || args.length === 0) {
      if (group.length > 0) print(commandList(group));
      else if (loadOverview && !options.includes("--all")) print(await loadOverview());
      else print(commandList(commands));
      return args.length === 0 ? ExitCode.USAGE : ExitCode.OK;
    }
    throw new ArgumentError(unknownCommand(commands, args));
  }
  const command = await found.entry.load();
  if (wantsHelp) {
    print(formatHelp(command));
    return ExitCode.OK;
  }
  const parsed = readCommandArguments(command, found.rest);
  for (const warning of parsed.warnings) printError(`Warning: ${warning}`);
  if (!("bootstrap-server" in command.options && "profile" in command.options)) {
    return await command.run(parsed);
  }
  const { announceTarget, explainConnectionError } = await import("./connection/target.ts");
  try {
    if (!found.entry.isReadOnly) await announceTarget(parsed);
    return await command.run(parsed);
  } catch (error) {
    throw error instanceof ConnectionError ? explainConnectionError(error, parsed) : error;
  }
}

function readCommandArguments({ options, usage }: Command, args: readonly string[]): Arguments {
  try {
    return readArguments(args, options);
  } catch (error) {
    if (!(error instanceof UnknownOptionError)) throw error;
    const sentence = error.message.endsWith("?") ? error.message : `${error.message}; see --help.`;
    throw new ArgumentError(`${sentence} Usage: ${PROGRAM} ${usage}`);
  }
}

/** Formats an expected failure on one line, and an unexpected one with its stack trace. */
function describeFailure(error: unknown): string {
  if (error instanceof KafkaError) return `${errorName(error.code)}: ${error.message}`;
  if (error instanceof ConnectionError || error instanceof InputError) return error.message;
  return error instanceof Error ? error.stack ?? error.message : String(error);
}
