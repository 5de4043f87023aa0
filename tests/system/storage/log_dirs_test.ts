/** Partition placement with several `log.dirs`, and what happens when the list changes. */
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { DirectoryUnusableError } from "../../../storage/manager/log_directory.ts";
import { MultiDiskNode } from "../../support/multi_disk_node.ts";
import { readValues } from "../../support/wire_records.ts";
import { createTopic } from "../../support/test_broker.ts";

/** Returns the number of the topic's partitions on each disk. */
async function partitionsPerDisk(
  machine: MultiDiskNode,
  topic: string,
  partitions: number,
): Promise<number[]> {
  const disks = await machine.disksOf(topic, partitions);
  return machine.paths.map((_, disk) => disks.filter((each) => each === disk).length);
}

Deno.test("log.dirs: new partitions go to the directory with the fewest partitions", async () => {
  await using machine = await MultiDiskNode.start({ logDirs: [0, 1] });
  await createTopic(machine.client, "t", { partitions: 6 });
  assertEquals(await partitionsPerDisk(machine, "t", 6), [3, 3, 0]);
  await machine.restart(machine.logDirs(0, 1, 2));
  await createTopic(machine.client, "u", { partitions: 4 });
  assertEquals(await partitionsPerDisk(machine, "u", 4), [1, 0, 3]);
  assertEquals(
    await partitionsPerDisk(machine, "t", 6),
    [3, 3, 0],
    "existing partitions do not move",
  );
});

Deno.test("log.dirs: reordering the directories does not move partitions", async () => {
  await using machine = await MultiDiskNode.start({ logDirs: [0, 1, 2], metadata: 0 });
  await createTopic(machine.client, "t", { partitions: 3 });
  const disks = await machine.disksOf("t", 3);
  for (let i = 0; i < 3; i++) await machine.produce("t", i, `value ${i}`);
  await machine.restart(machine.logDirs(2, 1, 0));
  assertEquals(await machine.disksOf("t", 3), disks);
  for (let i = 0; i < 3; i++) {
    assertEquals(await readValues(machine.client, "t", i), [`value ${i}`]);
  }
});

Deno.test("log.dirs: a removed directory's partitions restart empty, and its logs become strays if it returns", async () => {
  await using machine = await MultiDiskNode.start({ disks: 2 });
  await createTopic(machine.client, "t", { partitions: 2 });
  const lost = (await machine.disksOf("t", 2)).indexOf(1);
  assertEquals(await machine.produce("t", lost, "old"), "NONE");
  await machine.restart(machine.logDirs(0));
  assertEquals(await machine.disksOf("t", 2), [0, 0]);
  assertEquals(await machine.leaders("t"), [1, 1]);
  assertEquals(await machine.produce("t", lost, "new"), "NONE");
  await machine.restart(machine.logDirs(0, 1));
  assertEquals(await machine.disksOf("t", 2), [0, 0]);
  assertEquals(await readValues(machine.client, "t", lost), ["new"]);
  const names = machine.files.list(machine.paths[1]).map(({ name }) => name);
  assert(
    names.some((name) => name.startsWith(`t-${lost}.`) && name.endsWith("-stray")),
    `${names}`,
  );
  await machine.restart(machine.logDirs(0, 1));
  assertEquals(await readValues(machine.client, "t", lost), ["new"]);
});

Deno.test("log.dirs: an empty directory that replaces one with partitions is rejected", async () => {
  await using machine = await MultiDiskNode.start({ disks: 3, logDirs: [0, 1] });
  await createTopic(machine.client, "t", { partitions: 2 });
  const lost = (await machine.disksOf("t", 2)).indexOf(1);
  await machine.produce("t", lost, "old");
  for (let attempt = 0; attempt < 2; attempt++) {
    const start = () => machine.restart(machine.logDirs(0, 2));
    const { message } = await assertRejects(start, DirectoryUnusableError);
    assert(message.startsWith(`log.dirs: ${machine.paths[2]} is new`), message);
    assert(message.includes("it holds the only copy of 1 partition(s)"), message);
  }
  await machine.restart(machine.logDirs(0, 1, 2));
  assertEquals(await readValues(machine.client, "t", lost), ["old"]);
  await machine.restart(machine.logDirs(0));
  await machine.restart(machine.logDirs(0, 2));
  assertEquals(await machine.leaders("t"), [1, 1]);
});
