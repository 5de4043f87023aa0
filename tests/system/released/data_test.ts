/**
 * What programs and people have from an earlier state of the project keeps working: the data folder of
 * a node that was stopped, what `mod.ts` exports, the commands and their flags.
 */
import { COMMANDS } from "../../../cli/mod.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { readArguments } from "../../../lib/text/args.ts";
import { readTestText } from "../../../lib/testing/testdata.ts";
import { compareAll, readExpected, startOn, unpackArchive } from "../../support/data_directory.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";
import * as exported from "../../../mod.ts";

const RELEASED = "released/6cd81bb";

const linesOf = async (name: string) =>
  (await readTestText(`${RELEASED}/${name}`)).trim().split("\n");

Deno.test("released folder: every record, offset and group is there", async () => {
  await using folder = await TemporaryFolder.make();
  await unpackArchive(`${RELEASED}/data.tar.gz`, folder);
  await using node = await startOn(folder.join("d"));
  await node.withClient(async (client) => {
    const all = await readExpected(RELEASED, "read_uncommitted");
    assertEquals(await compareAll(client, all), 8133);
    const committed = await readExpected(RELEASED, "read_committed");
    assertEquals(await compareAll(client, committed, "read_committed"), 494);
    // The group had read everything.
    const offsets = await committedOffsets(client, "audit");
    assertEquals(
      Array.from(offsets, ([name, { offset }]) => `${name} ${offset}`).sort(),
      all.map(({ topic, partition, end }) => `${topic}-${partition} ${end}`).sort(),
    );
  });
  assertEquals(await node.stop(), 0);
});

Deno.test("released exports: mod.ts has all of them", async () => {
  const missing = (await linesOf("exports.txt")).filter((name) => !(name in exported));
  assertEquals(missing, []);
});

Deno.test("released flags: each command still takes them", async () => {
  for (const line of await linesOf("flags.txt")) {
    const [, name, flag] = /^(.*) (-\S+)$/.exec(line)!;
    const command = COMMANDS.find((each) => each.name === name);
    assert(command !== undefined, `there is no command ${name}`);
    if (flag !== "--help") readArguments([flag, "1"], command.options);
  }
});
