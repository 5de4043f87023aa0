/**
 * Derives the candidates for a word from the command table. A placeholder in an option or in a usage
 * line, such as TOPIC or FILE, determines what the value is.
 */
import { type Option, type Options, readArguments } from "../../lib/text/args.ts";
import type { Command, CommandEntry } from "../command.ts";
import { findCommand, firstWords, subcommands } from "../find_command.ts";
import { profileNames } from "../profiles/store.ts";
import type { NameKind } from "./names.ts";

export interface Candidate {
  readonly value: string;
  readonly description?: string;
}

/** With `files` and `directories`, the shell finds the candidates itself. */
export type Completion = readonly Candidate[] | "files" | "directories";

type ValueKind = NameKind | "profile" | "files" | "directories" | readonly string[];

const KINDS: readonly (readonly [placeholder: RegExp, kind: ValueKind])[] = [
  [/FILE/, "files"],
  [/DIR/, "directories"],
  [/^TOPIC/, "topic"],
  [/^GROUP/, "group"],
  [/^TRANSACTIONAL_ID/, "transaction"],
  [/^CONNECTOR/, "connector"],
  [/^(?:NODE|BROKER)/, "broker"],
];

function placeholderKind(placeholder: string): ValueKind {
  if (placeholder === "PROFILE") return "profile";
  if (/^[a-z]+(?:\|[a-z]+)+$/.test(placeholder)) return placeholder.split("|");
  return KINDS.find(([pattern]) => pattern.test(placeholder))?.[1] ?? [];
}

function optionKind(command: Command, name: string): ValueKind {
  const { choices, value = "" } = command.options[name];
  if (choices !== undefined) return choices;
  const connects = "bootstrap-server" in command.options;
  const kind = /^(topic|group)s?$/.exec(name)?.[1] as NameKind | undefined;
  return kind === undefined ? placeholderKind(value) : connects ? kind : [];
}

function positionalKind({ name, usage }: Command, index: number): ValueKind {
  const tokens = usage.slice(name.length).trim().split(" ");
  const end = tokens.findIndex((token) => /^[[(]*(?:-|OPTION|\|)/.test(token));
  const placeholders = end < 0 ? tokens : tokens.slice(0, end);
  const token = placeholders[index] ?? placeholders.findLast((each) => each.endsWith("...")) ?? "";
  const placeholder = token.replace(/[[\]().]/g, "");
  // In `topic delete NAME` and `broker configs ID`, the command's group gives the kind.
  const [group, verb] = name.split(" ");
  const isOwn = /^(?:NAME|ID)$/.test(placeholder) && verb !== "create";
  return placeholderKind(isOwn ? group.toUpperCase() : placeholder);
}

function optionName(word: string, options: Options): string | undefined {
  return Object.keys(options).find((name) => {
    const { letter } = options[name];
    return word === `--${name}` || (letter !== undefined && word === `-${letter}`);
  });
}

interface Typed {
  readonly positional: string[];
  /** The option that lacks its value. */
  readonly pending: string | undefined;
  readonly hasOptionsEnded: boolean;
}

function scan(words: readonly string[], options: Options): Typed {
  const positional: string[] = [];
  let pending: string | undefined;
  let hasOptionsEnded = false;
  for (const word of words) {
    if (pending !== undefined) pending = undefined;
    else if (hasOptionsEnded || !word.startsWith("-")) positional.push(word);
    else if (word === "--") hasOptionsEnded = true;
    else {
      const name = optionName(word, options);
      if (name !== undefined && options[name].value !== undefined) pending = name;
    }
  }
  return { positional, pending, hasOptionsEnded };
}

/** `words` are the command's complete arguments, which may select the cluster. */
async function values(
  kind: ValueKind,
  { options }: Command,
  words: readonly string[],
  prefix = "",
): Promise<Completion> {
  if (kind === "files" || kind === "directories") return kind;
  const names = typeof kind !== "string"
    ? kind
    : kind === "profile"
    ? profileNames()
    : await (await import("./names.ts")).listNames(kind, readArguments(words, options));
  return names.map((name) => ({ value: prefix + name }));
}

/** In a comma-separated list, only the last element is completed. */
function listPrefix({ value = "" }: Option, typed: string): string {
  return value.endsWith(",...") ? typed.slice(0, typed.lastIndexOf(",") + 1) : "";
}

async function completeArgument(
  command: Command,
  words: readonly string[],
  current: string,
): Promise<Completion> {
  const { options } = command;
  const { positional, pending, hasOptionsEnded } = scan(words, options);
  if (pending !== undefined) {
    const prefix = listPrefix(options[pending], current);
    return await values(optionKind(command, pending), command, words.slice(0, -1), prefix);
  }
  if (hasOptionsEnded || !current.startsWith("-")) {
    const found = await values(positionalKind(command, positional.length), command, words);
    if (typeof found === "string") return found;
    // A name such as --execute must not become an option.
    return found.filter(({ value }) =>
      !positional.includes(value) && (hasOptionsEnded || !value.startsWith("-"))
    );
  }
  const [, name, typed] = /^--([^=]+)=(.*)$/s.exec(current) ?? [];
  if (name !== undefined && Object.hasOwn(options, name)) {
    const prefix = `--${name}=${listPrefix(options[name], typed)}`;
    return await values(optionKind(command, name), command, words, prefix);
  }
  return Object.entries({ ...options, help: { summary: "Show this help" } })
    .map(([name, { summary }]) => ({ value: `--${name}`, description: summary }));
}

function completeCommand(commands: readonly CommandEntry[], words: readonly string[]): Candidate[] {
  if (words.length > 1) return [];
  const names = words.length === 0 ? firstWords(commands) : subcommands(commands, words[0]);
  return names.map((value) => ({
    value,
    description: commands.find(({ name }) => name === [...words, value].join(" "))?.summary ??
      subcommands(commands, value).join(", "),
  }));
}

/** Completes `current`, which follows `words`. These exclude the program's name. */
export async function complete(
  commands: readonly CommandEntry[],
  words: readonly string[],
  current: string,
): Promise<Completion> {
  const found = findCommand(commands, words);
  const completion = found === null
    ? completeCommand(commands, words)
    : await completeArgument(await found.entry.load(), found.rest, current);
  if (typeof completion === "string") return completion;
  // Control characters would break the line-based output, and could control the terminal.
  return completion.filter(({ value }) => value.startsWith(current) && !/\p{Cc}/u.test(value));
}
