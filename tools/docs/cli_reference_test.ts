import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { CONNECT_OPTIONS } from "../../cli/connection/connect.ts";
import { COMMANDS } from "../../cli/mod.ts";
import { cliReference } from "./cli_reference.ts";

const SECTIONS = cliReference().split("\n### ").slice(1);

Deno.test("CLI reference: every command has its usage, all its options and all its notes", () => {
  assertEquals(SECTIONS.length, COMMANDS.length);
  COMMANDS.forEach(({ name, usage, options, notes = "" }, i) => {
    const section = SECTIONS[i];
    assert(section.includes(`takhin ${usage}\n`), name);
    for (const option of Object.keys(options)) {
      const isShared = option in CONNECT_OPTIONS && section.includes("#connection-options");
      assert(isShared || new RegExp(`\`--${option}[ \`]`).test(section), `${name} --${option}`);
    }
    const unescaped = section.replaceAll("\\", "");
    for (const line of notes.split("\n")) {
      assert(unescaped.includes(line.replaceAll("\\", "")), line);
    }
  });
});
