/** Generates the exit codes and the commands in `docs/reference/cli.md` from the command table. */
import { type Command, ExitCode, JSON_OPTION, PROGRAM } from "../../cli/command.ts";
import { API_OPTIONS } from "../../cli/commands/connector/target.ts";
import { WAIT_OPTIONS } from "../../cli/commands/connector/wait.ts";
import { STORE_OPTIONS } from "../../cli/commands/remote/store.ts";
import { CONFIG_OPTIONS } from "../../cli/config/options.ts";
import { CONNECT_OPTIONS } from "../../cli/connection/connect.ts";
import { DRY_RUN_OPTION } from "../../cli/dry_run.ts";
import { COMMANDS } from "../../cli/mod.ts";
import type { Option, Options } from "../../lib/text/args.ts";
import { anchorOf, code, escapeText, table } from "./markdown.ts";

const EXIT_CODES: Readonly<Record<keyof typeof ExitCode, string>> = {
  OK: "Success.",
  FAILED: "The command failed: for example, a request was rejected, a broker is unreachable or a " +
    "file is corrupt. For `start`, the running node had a fatal error.",
  USAGE: "Nothing was done: the command line or configuration is invalid, the node could not " +
    "start, or Deno is too old.",
};

/** A command's section only names these flags. */
const COMMON_FLAGS: Options = { "dry-run": DRY_RUN_OPTION, json: JSON_OPTION };

/** A command's section links to these groups. A group must precede any group that it contains. */
const OPTION_GROUPS: Readonly<Record<string, Options>> = {
  "connection options": CONNECT_OPTIONS,
  "Connect API options": API_OPTIONS,
  "wait options": WAIT_OPTIONS,
  "object store options": STORE_OPTIONS,
  "configuration options": CONFIG_OPTIONS,
};

/** Each set of options that the page describes once, with the text that refers to it. */
const SHARED_OPTIONS = [
  ...Object.entries(OPTION_GROUPS)
    .map(([title, options]) => ({ reference: `the [${title}](#${anchorOf(title)})`, options })),
  ...Object.entries(COMMON_FLAGS)
    .map(([name, option]) => ({ reference: code(`--${name}`), options: { [name]: option } })),
];

function optionList(options: readonly (readonly [name: string, option: Option])[]): string {
  return options.map(([name, { letter, value, summary, repeated }]) => {
    const short = letter === undefined ? "" : `${code(`-${letter}`)}, `;
    const long = code(`--${name}${value === undefined ? "" : ` ${value}`}`);
    return `- ${short}${long}: ${escapeText(summary)}${repeated ? " (repeatable)" : ""}`;
  }).join("\n");
}

/** Renders terminal help as Markdown. Each run of indented lines becomes a code block. */
function formatNotes(notes: string): string[] {
  const blocks = notes.match(/(?:^ +\S.*\n?)+|(?:^\S.*\n?)+/gm) ?? [];
  return blocks.map((block) =>
    block.startsWith(" ") ? `\`\`\`text\n${block.trimEnd()}\n\`\`\`` : escapeText(block.trimEnd())
  );
}

function commandSection({ name, summary, usage, options, notes = "" }: Command): string {
  const specific = new Map(Object.entries(options));
  const references = [];
  for (const shared of SHARED_OPTIONS) {
    const entries = Object.entries(shared.options);
    // A command that words one option of a group differently lists the group in its own section.
    if (entries.some(([key, option]) => specific.get(key) !== option)) continue;
    for (const [key] of entries) specific.delete(key);
    references.push(shared.reference);
  }
  return [
    `### ${PROGRAM} ${name}`,
    `${escapeText(summary)}.` +
    (references.length > 0 ? ` Accepts ${new Intl.ListFormat("en").format(references)}.` : ""),
    `\`\`\`text\n${PROGRAM} ${usage}\n\`\`\``,
    ...specific.size > 0 ? [optionList([...specific])] : [],
    ...formatNotes(notes),
  ].join("\n\n");
}

/** Links to every command, with one line for the subcommands of each. */
function commandIndex(): string {
  const byParent = Map.groupBy(COMMANDS, ({ name }) => name.split(" ").slice(0, -1).join(" "));
  return Array.from(byParent, ([parent, commands]) => {
    const links = commands.map(({ name }) =>
      `[${code(name.slice(parent.length).trim())}](#${anchorOf(`${PROGRAM} ${name}`)})`
    );
    return `- ${parent === "" ? "" : `${code(parent)}: `}${links.join(", ")}`;
  }).join("\n");
}

export function cliReference(): string {
  const exitCodes = Object.entries(ExitCode)
    .map(([name, value]) => [String(value), EXIT_CODES[name as keyof typeof ExitCode]]);
  return [
    commandIndex(),
    "## Exit codes",
    table(["Code", "Meaning"], exitCodes),
    "## Shared options",
    "Each command lists the shared options that it accepts.",
    optionList(Object.entries(COMMON_FLAGS)),
    ...Object.entries(OPTION_GROUPS).flatMap(([title, options]) => [
      `### ${title[0].toUpperCase()}${title.slice(1)}`,
      optionList(Object.entries(options)),
    ]),
    "## Commands",
    ...COMMANDS.map(commandSection),
  ].join("\n\n");
}
