/** Parses command-line arguments. Only this file imports `@std/cli`. */
// @ts-types="./args_types.d.ts"
import { parseArgs } from "@std/cli/parse-args";
import { expandHome, NoHomeDirectoryError } from "../fs/home_directory.ts";
import { closestMatch } from "./spelling.ts";

/** The command-line arguments are invalid. */
export class ArgumentError extends Error {
  override name = "ArgumentError";
}

/** One option of a command. */
export interface Option {
  /**
   * The placeholder shown in the help, such as `FILE`. If absent, the option is a boolean flag. If
   * it contains FILE or DIR, `~` in the value expands to the home directory.
   */
  readonly value?: string;
  /** The values that shell completion offers. The command validates the value itself. */
  readonly choices?: readonly string[];
  /** The single-letter alias. */
  readonly letter?: string;
  /** The option can be repeated. */
  readonly repeated?: true;
  readonly summary: string;
}

export type Options = Readonly<Record<string, Option>>;

/** The parsed positional arguments and options. */
export class Arguments {
  constructor(
    readonly positional: readonly string[],
    private readonly values: Readonly<Record<string, unknown>>,
  ) {}

  /** The option's value, or undefined. */
  text(name: string): string | undefined {
    const value = this.values[name];
    return typeof value === "string" ? value : undefined;
  }

  /** All values of a repeated option. */
  texts(name: string): string[] {
    const value = this.values[name];
    return Array.isArray(value) ? value.map(String) : [];
  }

  has(name: string): boolean {
    return this.values[name] === true;
  }

  /**
   * Returns the option as an integer. Throws `ArgumentError` if it is not one or is below `min`.
   */
  integer(name: string, min = Number.MIN_SAFE_INTEGER): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = Number(text);
    if (/^-?\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
    throw new ArgumentError(`--${name}: "${text}" must be an integer of at least ${min}`);
  }
}

/** Parses arguments. Throws `ArgumentError` for an unknown option or a missing value. */
export function readArguments(args: readonly string[], options: Options): Arguments {
  const names = Object.keys(options);
  const takesValue = (name: string) => options[name].value !== undefined;
  const alias: Record<string, string> = {};
  for (const name of names) {
    const { letter } = options[name];
    if (letter !== undefined) alias[letter] = name;
  }
  // The library would parse a value that starts with a dash, such as an offset of -10, as an
  // option.
  const joined = joinValues(args, options);
  const parsed = parseArgs(joined, {
    boolean: names.filter((name) => !takesValue(name)),
    string: ["_", ...names.filter(takesValue)],
    collect: names.filter((name) => options[name].repeated),
    alias,
    unknown(argument, key) {
      if (key === undefined) return true;
      throw new ArgumentError(`unknown option ${argument}${suggestion(key, names)}`);
    },
  });
  for (const name of names.filter(takesValue)) {
    const values = [parsed[name]].flat();
    if (values.includes("")) throw new ArgumentError(`--${name} needs a value`);
    if (typeof parsed[name] === "string" && /FILE|DIR/.test(options[name].value!)) {
      parsed[name] = expandPath(name, parsed[name]);
    }
  }
  return new Arguments(parsed._.map(String), parsed);
}

/** Returns `; did you mean --topic?` for a misspelled name, or for one word of a longer name. */
function suggestion(name: string, names: readonly string[]): string {
  if (name.length === 1) return "";
  const suggested = closestMatch(name, names) ??
    names.find((known) => known.split("-").includes(name));
  return suggested === undefined ? "" : `; did you mean --${suggested}?`;
}

/** Shells do not expand `~` in `--file=~/a`. */
function expandPath(name: string, value: string): string {
  try {
    return expandHome(value, Deno.env.get("HOME"));
  } catch (error) {
    if (!(error instanceof NoHomeDirectoryError)) throw error;
    throw new ArgumentError(`--${name}: ${error.message}`);
  }
}

/** Rewrites `--name value` as `--name=value` if the value is a negative number. */
function joinValues(args: readonly string[], options: Options): string[] {
  const letters = new Map(
    Object.entries(options).map(([name, { letter }]) => [`-${letter}`, name]),
  );
  const joined: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const long = args[i].startsWith("--") ? args[i].slice(2) : letters.get(args[i]);
    const next = args[i + 1];
    const takesValue = long !== undefined && options[long]?.value !== undefined;
    if (takesValue && next !== undefined && /^-\d/.test(next)) {
      joined.push(`--${long}=${next}`);
      i++;
    } else joined.push(args[i]);
  }
  return joined;
}
