import { assert, assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { startBroker } from "./start_broker.ts";
import { withTemporaryData } from "./temporary_data.ts";
import { WireClient } from "../tests/support/wire_client.ts";

const isThere = (path: string) => Deno.stat(path).then(() => true, () => false);

Deno.test("temporary broker: several run side by side and are reached where they say", async () => {
  await using first = await startBroker({ temporary: true });
  await using second = await startBroker({ temporary: true });
  assert(first.bootstrapServers !== second.bootstrapServers);
  for (const { bootstrapServers, listeners } of [first, second]) {
    assertEquals(bootstrapServers, `127.0.0.1:${listeners[0].port}`);
    using _client = await WireClient.connect(listeners[0].port);
  }
});

Deno.test("temporary data: the folder is there until it is released, once", async () => {
  const { path, release } = await withTemporaryData(
    { "num.partitions": "3" },
    async (config, release) => {
      const path = config["log.dirs"];
      assertEquals(config, {
        "listeners": "PLAINTEXT://127.0.0.1:0",
        "num.partitions": "3",
        "log.dirs": path,
      });
      await Deno.writeTextFile(`${path}/file`, "");
      return { path, release: release! };
    },
  );
  assert(await isThere(path));
  release();
  release();
  assert(!await isThere(path));
});

Deno.test("temporary data: nothing stays of a start that fails", async () => {
  let path = "";
  const start = (config: Readonly<Record<string, string>>) => {
    path = config["log.dirs"];
    return Promise.reject(new Error("no start"));
  };
  await assertRejects(() => withTemporaryData({}, start), Error, "no start");
  assert(path !== "" && !await isThere(path));
});

Deno.test("temporary data: a folder that is named is left alone", async () => {
  const given = { "log.dirs": "/somewhere", "listeners": "PLAINTEXT://127.0.0.1:9999" };
  await withTemporaryData(given, (config, release) => {
    assertEquals([config, release], [given, undefined]);
    return Promise.resolve();
  });
});
