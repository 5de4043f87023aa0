import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { COMMANDS } from "../../cli/mod.ts";
import { cliReference } from "./cli_reference.ts";
import { anchorOf } from "./markdown.ts";

const [[INTRODUCTION, ...GROUPS], [, ...SECTIONS]] = cliReference().split("\n## Commands\n")
  .map((part) => part.split("\n### "));

const rowsOf = (text: string) => text.split("\n").filter((line) => line.startsWith("- `-"));

/** Returns the option rows of a command's section, and the shared rows that it refers to. */
function optionRows(section: string): string[] {
  const summary = section.split("\n\n")[1];
  return [
    ...rowsOf(section),
    ...GROUPS.filter((group) => summary.includes(`(#${anchorOf(group.split("\n")[0])})`)).flatMap(
      rowsOf,
    ),
    ...rowsOf(INTRODUCTION).filter((row) => summary.includes(row.split(/[ :]/)[1])),
  ].map((row) => row.replaceAll("\\", ""));
}

Deno.test("CLI reference: every command has its usage, all its options and all its notes", () => {
  assertEquals(SECTIONS.length, COMMANDS.length);
  COMMANDS.forEach(({ name, usage, options, notes = "" }, i) => {
    const section = SECTIONS[i];
    assert(section.includes(`takhin ${usage}\n`), name);
    assert(INTRODUCTION.includes(`(#${anchorOf(`takhin ${name}`)})`), name);
    const rows = optionRows(section);
    assertEquals(rows.length, Object.keys(options).length, name);
    for (const [option, { summary }] of Object.entries(options)) {
      const row = rows.find((each) => /`--([\w-]+)/.exec(each)![1] === option);
      assert(row?.includes(summary.replaceAll("\\", "")), `${name} --${option}`);
    }
    const unescaped = section.replaceAll("\\", "");
    for (const line of notes.split("\n")) {
      assert(unescaped.includes(line.replaceAll("\\", "")), line);
    }
  });
});
