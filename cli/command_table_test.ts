import { assertEquals } from "../lib/testing/assert.ts";
import { COMMAND_TABLE } from "./command_table.ts";

Deno.test("command table: each entry has the name and summary of the command that it loads", async () => {
  for (const { name, summary, load } of COMMAND_TABLE) {
    const command = await load();
    assertEquals({ name, summary }, { name: command.name, summary: command.summary });
  }
});
