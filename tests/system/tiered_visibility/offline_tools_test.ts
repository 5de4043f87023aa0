/** Offline tools on a log whose start offset is below its first segment. */
import { run } from "../../../cli/testing/run.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { readPartition } from "../../support/records.ts";
import { REMOTE_RECORDS, TieredNode, TOPIC, VALUES } from "./fixture.ts";

Deno.test("log repair: a tiered log keeps its start offset and its remote records", async () => {
  await using tiered = await TieredNode.start();
  const { node } = tiered.api;
  await node.broker.close();
  const directory = `${node.directory}/${TOPIC}-0`;
  const segment = `${directory}/${String(REMOTE_RECORDS).padStart(20, "0")}.log`;
  await Deno.writeFile(segment, new Uint8Array(100).fill(7), { append: true });
  await Deno.writeTextFile(`${directory}/leader-epoch-checkpoint`, "corrupt");
  const repaired = await run("log", "repair", directory, "--apply");
  assertStringIncludes(repaired.out, "1 segment was rewritten");
  await Deno.stat(`${directory}/remote.evicted`);
  await node.restart();
  using client = tiered.api.client();
  assertEquals((await readPartition(client, TOPIC, 0, 0)).map(({ value }) => atob(value!)), VALUES);
  assertEquals(await listOffset(client, TOPIC, 0, EARLIEST), 0);
});
