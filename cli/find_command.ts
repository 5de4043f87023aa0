/** Looks up a command by name, and suggests one if the name is unknown. */
import { closestMatch } from "../lib/text/spelling.ts";
import { type CommandEntry, PROGRAM } from "./command.ts";

/** Words that similar tools use, and ours for them. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  add: ["create", "register"],
  config: ["configs"],
  context: ["profile"],
  create: ["add", "register"],
  delete: ["remove", "revoke"],
  describe: ["show", "status", "configs"],
  get: ["describe", "show", "configs"],
  info: ["describe", "status"],
  ls: ["list"],
  remove: ["delete", "revoke"],
  rm: ["delete", "remove"],
  set: ["alter"],
  show: ["describe", "status", "configs"],
  update: ["alter", "set"],
};

/** Finds the command that the leading arguments name. */
export function findCommand(
  commands: readonly CommandEntry[],
  args: readonly string[],
): { entry: CommandEntry; rest: string[] } | null {
  for (const words of [2, 1]) {
    const name = args.slice(0, words).join(" ");
    const entry = commands.find((each) => each.name === name);
    if (entry !== undefined) return { entry, rest: args.slice(words) };
  }
  return null;
}

/** Returns the distinct first words of the commands. */
export function firstWords(commands: readonly CommandEntry[]): string[] {
  return [...new Set(commands.map(({ name }) => name.split(" ")[0]))];
}

/** Returns the second words of the commands in a group, such as `topic`. */
export function subcommands(commands: readonly CommandEntry[], group: string): string[] {
  return commands.filter(({ name }) => name.startsWith(`${group} `))
    .map(({ name }) => name.split(" ")[1]);
}

function nearest(word: string, candidates: readonly string[]): string | undefined {
  const letters = (text: string): string => [...text].sort().join("");
  const synonyms = Object.hasOwn(SYNONYMS, word) ? SYNONYMS[word] : [];
  return synonyms.find((each) => candidates.includes(each)) ??
    // Two swapped letters count as two edits, which is too many for a short word.
    candidates.find((each) => letters(each) === letters(word)) ??
    closestMatch(word, candidates) ??
    candidates.find((each) => word !== "" && each.startsWith(word));
}

function suggestCommand(
  commands: readonly CommandEntry[],
  [first, second = ""]: readonly string[],
): string | undefined {
  const words = firstWords(commands);
  const group = words.includes(first) ? first : nearest(first, words);
  if (group === undefined) {
    const swapped = `${nearest(second, words)} ${first}`;
    return commands.find(({ name }) => name === swapped)?.name;
  }
  const subcommand = nearest(second, subcommands(commands, group));
  if (subcommand !== undefined) return `${group} ${subcommand}`;
  // rpk has `topic consume` and `topic produce`.
  return group === first ? commands.find(({ name }) => name === second)?.name : group;
}

/** The error message for arguments that name no command. */
export function unknownCommand(commands: readonly CommandEntry[], args: readonly string[]): string {
  const help = `run \`${PROGRAM} --help\` for a list of commands`;
  if (args[0].startsWith("-")) {
    return `unknown command ${args[0].split("=")[0]}; options go after the command; ${help}`;
  }
  const known = subcommands(commands, args[0]);
  const suggested = suggestCommand(commands, args);
  const hint = suggested === undefined ? "" : ` (did you mean \`${PROGRAM} ${suggested}\`?)`;
  return known.length > 0
    ? `${args[0]} requires a subcommand: ${known.join(", ")}${hint}`
    : `unknown command ${args[0]}${hint}; ${help}`;
}
