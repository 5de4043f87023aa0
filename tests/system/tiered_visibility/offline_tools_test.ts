/** Snapshots and offline tools on a log whose start offset is below its first segment. */
import { lines, run } from "../../../cli/testing/run.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { readPartition } from "../../support/records.ts";
import { REMOTE_RECORDS, TieredNode, TOPIC, VALUES } from "./fixture.ts";

const OMITTED = "orders is tiered: the snapshot has only its local segments, and omits 20 " +
  "earlier offsets in the object store.";

/** Restores a snapshot, and returns the start offset and the values on a node without a store. */
async function readRestored(snapshot: string): Promise<[number, string[]]> {
  const restored = await run("snapshot", "restore", snapshot, "--to", `${snapshot}-data`);
  assertStringIncludes(restored.out, `${OMITTED}\norders was restored without its tiered storage`);
  const broker = await startBroker({
    config: { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": `${snapshot}-data` },
  });
  try {
    using client = broker.serviceHost.internalClient("test");
    const start = await listOffset(client, TOPIC, 0, EARLIEST);
    return [start, (await readPartition(client, TOPIC, 0, start)).map(({ value }) => atob(value!))];
  } finally {
    await broker.close();
  }
}

Deno.test("snapshot: a tiered topic is limited to its local segments, and needs no store", async () => {
  await using tiered = await TieredNode.start();
  const { node } = tiered.api;
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    for (const mode of ["running", "stopped"]) {
      if (mode === "stopped") await node.broker.close();
      const snapshot = `${directory}/${mode}`;
      const created = await run(
        ...[
          "snapshot",
          "create",
          "--topics",
          TOPIC,
          "--log-dirs",
          node.directory,
          "--to",
          snapshot,
        ],
        ...mode === "running" ? ["--bootstrap-server", `127.0.0.1:${node.port}`] : ["--offline"],
      );
      assertEquals(lines(created.out)[1], OMITTED, created.err);
      assertEquals(
        lines((await run("snapshot", "verify", snapshot)).out)[0],
        "orders-0  offsets 20 to 25 (omits remote offsets 0 to 20)  5 records",
      );
      assertEquals(await readRestored(snapshot), [REMOTE_RECORDS, VALUES.slice(REMOTE_RECORDS)]);
    }
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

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
