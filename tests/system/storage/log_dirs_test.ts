/** `log.dirs` with several folders: where partitions go, and what becomes of them when the list changes. */
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { DirectoryUnusableError } from "../../../storage/manager/log_directory.ts";
import { Machine } from "../../support/multi_disk_node.ts";
import { readValues } from "../../support/wire_records.ts";
import { createTopic } from "../../support/test_broker.ts";

/** How many partitions of the topics lie on each disk. */
async function spreadOf(machine: Machine, topic: string, partitions: number): Promise<number[]> {
  const places = await machine.placesOf(topic, partitions);
  return machine.paths.map((_, disk) => places.filter((place) => place === disk).length);
}

Deno.test("log.dirs: new partitions go where the fewest are, so an added directory fills first", async () => {
  await using machine = await Machine.start({ logDirs: [0, 1] });
  await createTopic(machine.client, "t", { partitions: 6 });
  assertEquals(await spreadOf(machine, "t", 6), [3, 3, 0]);
  await machine.restart(machine.logDirs(0, 1, 2));
  await createTopic(machine.client, "u", { partitions: 4 });
  assertEquals(await spreadOf(machine, "u", 4), [1, 0, 3]);
  assertEquals(await spreadOf(machine, "t", 6), [3, 3, 0], "what is there stays");
});

Deno.test("log.dirs: partitions are where they are, in whatever order the folders are named", async () => {
  await using machine = await Machine.start({ logDirs: [0, 1, 2], metadata: 0 });
  await createTopic(machine.client, "t", { partitions: 3 });
  const places = await machine.placesOf("t", 3);
  for (let i = 0; i < 3; i++) await machine.produce("t", i, `value ${i}`);
  await machine.restart(machine.logDirs(2, 1, 0));
  assertEquals(await machine.placesOf("t", 3), places);
  for (let i = 0; i < 3; i++) {
    assertEquals(await readValues(machine.client, "t", i), [`value ${i}`]);
  }
});

Deno.test("log.dirs: what lay in a folder that is left out begins anew; brought back, the old is put aside", async () => {
  await using machine = await Machine.start({ disks: 2 });
  await createTopic(machine.client, "t", { partitions: 2 });
  const lost = (await machine.placesOf("t", 2)).indexOf(1);
  assertEquals(await machine.produce("t", lost, "old"), "NONE");
  await machine.restart(machine.logDirs(0));
  assertEquals(await machine.placesOf("t", 2), [0, 0]);
  assertEquals(await machine.leaders("t"), [1, 1]);
  assertEquals(await machine.produce("t", lost, "new"), "NONE");
  await machine.restart(machine.logDirs(0, 1));
  assertEquals(await machine.placesOf("t", 2), [0, 0]);
  assertEquals(await readValues(machine.client, "t", lost), ["new"]);
  const kept = machine.files.list(machine.paths[1]).map(({ name }) => name);
  assert(kept.some((name) => name.startsWith(`t-${lost}.`) && name.endsWith("-stray")), `${kept}`);
  await machine.restart(machine.logDirs(0, 1));
  assertEquals(await readValues(machine.client, "t", lost), ["new"]);
});

Deno.test("log.dirs: an empty folder in the place of one that holds partitions is refused", async () => {
  await using machine = await Machine.start({ disks: 3, logDirs: [0, 1] });
  await createTopic(machine.client, "t", { partitions: 2 });
  const lost = (await machine.placesOf("t", 2)).indexOf(1);
  await machine.produce("t", lost, "old");
  for (let attempt = 0; attempt < 2; attempt++) {
    const start = () => machine.restart(machine.logDirs(0, 2));
    const { message } = await assertRejects(start, DirectoryUnusableError);
    assert(message.startsWith(`log.dirs: ${machine.paths[2]} is new`), message);
    assert(message.includes("1 of whose partitions nobody else has"), message);
  }
  await machine.restart(machine.logDirs(0, 1, 2));
  assertEquals(await readValues(machine.client, "t", lost), ["old"]);
  await machine.restart(machine.logDirs(0));
  await machine.restart(machine.logDirs(0, 2));
  assertEquals(await machine.leaders("t"), [1, 1]);
});
