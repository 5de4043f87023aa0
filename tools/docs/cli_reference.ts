/** Generates the exit codes and the commands in `docs/reference/cli.md` from the command table. */
import { type Command, ExitCode, PROGRAM } from "../../cli/command.ts";
import { CONNECT_OPTIONS } from "../../cli/connection/connect.ts";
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

function optionTable(options: readonly (readonly [name: string, option: Option])[]): string {
  return table(
    ["Option", "Description"],
    options.map(([name, { letter, value, summary, repeated }]) => [
      (letter === undefined ? "" : `${code(`-${letter}`)}, `) +
      code(`--${name}${value === undefined ? "" : ` ${value}`}`),
      escapeText(summary) + (repeated ? " (repeatable)" : ""),
    ]),
  );
}

/** Renders terminal help as Markdown. Each run of indented lines becomes a code block. */
function formatNotes(notes: string): string[] {
  const blocks = notes.match(/(?:^ +\S.*\n?)+|(?:^\S.*\n?)+/gm) ?? [];
  return blocks.map((block) =>
    block.startsWith(" ") ? `\`\`\`text\n${block.trimEnd()}\n\`\`\`` : escapeText(block.trimEnd())
  );
}

function commandSection({ name, summary, usage, options, notes = "" }: Command): string {
  const shared: Options = CONNECT_OPTIONS;
  // A command that words a connection option differently lists both in its own table.
  const connects = Object.keys(shared).every((option) => options[option] === shared[option]);
  const specific = Object.entries(options).filter(([option]) => !(connects && option in shared));
  return [
    `### ${PROGRAM} ${name}`,
    `${escapeText(summary)}.` +
    (connects ? " Accepts the [connection options](#connection-options)." : ""),
    `\`\`\`text\n${PROGRAM} ${usage}\n\`\`\``,
    ...specific.length > 0 ? [optionTable(specific)] : [],
    ...formatNotes(notes),
  ].join("\n\n");
}

export function cliReference(): string {
  const exitCodes = Object.entries(ExitCode)
    .map(([name, value]) => [String(value), EXIT_CODES[name as keyof typeof ExitCode]]);
  const overview = COMMANDS.map(({ name, summary }) => [
    `[${code(name)}](#${anchorOf(`${PROGRAM} ${name}`)})`,
    escapeText(summary),
  ]);
  return [
    table(["Command", "Description"], overview),
    "## Exit codes",
    table(["Code", "Meaning"], exitCodes),
    "## Connection options",
    optionTable(Object.entries(CONNECT_OPTIONS)),
    "## Commands",
    ...COMMANDS.map(commandSection),
  ].join("\n\n");
}
