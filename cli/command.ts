/** The command interface, help formatting and shared argument parsers. */
import { ArgumentError, type Arguments, type Options } from "../lib/text/args.ts";
import { printError } from "./format/output.ts";
import { resolveTime } from "./time_argument.ts";

export interface Command {
  readonly name: string;
  /** One imperative line for the command list, without a final period. */
  readonly summary: string;
  /** The usage line after the program name, such as `topic create NAME`. */
  readonly usage: string;
  readonly options: Options;
  /** Additional help, printed after the options. */
  readonly notes?: string;
  /** Returns the exit code. */
  run(args: Arguments): Promise<number> | number;
}

/** A command that has not been loaded yet. */
export interface CommandEntry extends Pick<Command, "name" | "summary"> {
  /** Set if it cannot change a cluster. Any other command first names a cluster that was selected implicitly. */
  readonly isReadOnly?: true;
  readonly load: () => Promise<Command>;
}

/** The `--json` flag of commands that have machine-readable output. */
export const JSON_OPTION = { summary: "Print one JSON object per line" } as const;

/** Process exit codes. Scripts depend on them. */
export const ExitCode = {
  OK: 0,
  /** The command ran and failed. */
  FAILED: 1,
  /** The command line or configuration is invalid; nothing was attempted. */
  USAGE: 2,
} as const;

export { InputError } from "./format/input_error.ts";

export const PROGRAM = "takhin";

/** Formats the help text of a command. */
export function formatHelp({ usage, summary, options, notes }: Command): string {
  const rows = Object.entries(options).map(([name, { value, letter, summary, repeated }]) => {
    const left = `  ${letter === undefined ? "    " : `-${letter}, `}--${name}` +
      (value === undefined ? "" : ` ${value}`);
    return [left, summary + (repeated ? " (repeatable)" : "")] as const;
  });
  rows.push(["      --help", "Show this help"]);
  const lines = [`Usage: ${PROGRAM} ${usage}`, "", summary, "", "Options:", ...columns(rows)];
  if (notes !== undefined) lines.push("", notes);
  return `${lines.join("\n")}\n`;
}

/** Aligns rows in two columns. */
export function columns(rows: readonly (readonly [left: string, right: string])[]): string[] {
  const width = Math.max(0, ...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `${left.padEnd(width)}  ${right}`);
}

/** Returns the only positional argument. Throws `ArgumentError` unless there is exactly one. */
export function onlyArgument(args: Arguments, description: string): string {
  if (args.positional.length === 1) return args.positional[0];
  throw new ArgumentError(
    args.positional.length === 0
      ? `missing argument: ${description}`
      : `unexpected argument ${args.positional[1]}`,
  );
}

/**
 * Returns the distinct positional arguments. Throws `ArgumentError` if there are none, or if one of
 * several is an option that has lost its dashes.
 */
export function namesToDelete(args: Arguments, description: string, options: Options): string[] {
  const names = [...new Set(args.positional)];
  if (names.length === 0) throw new ArgumentError(`missing argument: ${description}`);
  if (names.length === 1) return names;
  const letters = (text: string): string => text.toLowerCase().replace(/=.*|[^\p{L}\d]/gu, "");
  // Options of one word, such as `profile`, are plausible names.
  for (const option of Object.keys(options).filter((each) => each.includes("-"))) {
    const name = names.find((each) => letters(each) === letters(option));
    if (name === undefined || args.literal.includes(name)) continue;
    throw new ArgumentError(
      `"${name}" looks like the option --${option}; add the dashes, or delete it separately`,
    );
  }
  return names;
}

/** Throws `ArgumentError` if there are positional arguments. `hint` is appended to the message. */
export function noArguments({ positional }: Arguments, hint = ""): void {
  if (positional.length > 0) throw new ArgumentError(`unexpected argument ${positional[0]}${hint}`);
}

/** Splits `key=value`. Throws `ArgumentError`. */
export function keyValue(text: string, option: string): [key: string, value: string] {
  const at = text.indexOf("=");
  if (at > 0) return [text.slice(0, at).trim(), text.slice(at + 1)];
  throw new ArgumentError(`--${option}: "${text}" is not of the form key=value`);
}

/** The help for options that `timestamp` parses. */
export const TIME_HELP =
  "TIME is ISO 8601, Unix seconds or milliseconds, now, or relative, such as -1h, -2d12h or +30s.\n" +
  "Without a time zone, a date alone is in UTC, and a date with a time is in local time.";

/**
 * Parses a time, as `TIME_HELP` describes it, into Unix milliseconds, and prints the instant on
 * standard error. Throws `ArgumentError`.
 */
export function timestamp(text: string, option: string, nowMs = Date.now()): number {
  const time = resolveTime(text, nowMs);
  // ListOffsets reserves negative timestamps for special values.
  if (time === null || time.timeMs < 0 || !Number.isSafeInteger(time.timeMs)) {
    throw new ArgumentError(
      `--${option}: "${text}" is not a valid time; expected an existing date such as 2026-01-31 or ` +
        "2026-01-31T09:30:00Z, Unix seconds or milliseconds, or a relative time such as -1h, not before 1970",
    );
  }
  const instant = new Date(time.timeMs).toJSON() ?? time.timeMs;
  printError(`--${option}: using ${instant} (${time.reading}).`);
  return time.timeMs;
}
