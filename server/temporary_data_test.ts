import { isScratchPath } from "../lib/fs/scratch_directory.ts";
import { assert, assertEquals, assertRejects } from "../lib/testing/assert.ts";
import { startBroker } from "./start_broker.ts";
import { withTemporaryData } from "./temporary_data.ts";
import { WireClient } from "../tests/support/wire_client.ts";

const exists = (path: string) => Deno.stat(path).then(() => true, () => false);

Deno.test("temporary broker: several run concurrently, each reachable at its bootstrap address", async () => {
  await using first = await startBroker({ temporary: true });
  await using second = await startBroker({ temporary: true });
  assert(first.bootstrapServers !== second.bootstrapServers);
  for (const { bootstrapServers, listeners } of [first, second]) {
    assertEquals(bootstrapServers, `127.0.0.1:${listeners[0].port}`);
    using _client = await WireClient.connect(listeners[0].port);
  }
});

Deno.test("withTemporaryData() deletes the directory on release, which is idempotent", async () => {
  const { path, release } = await withTemporaryData(
    { "num.partitions": "3" },
    async (config, release) => {
      const path = config["log.dirs"];
      assertEquals(config, {
        "listeners": "PLAINTEXT://127.0.0.1:0",
        "takhin.acks.fsync.enable": "false",
        "num.partitions": "3",
        "log.dirs": path,
      });
      await Deno.writeTextFile(`${path}/file`, "");
      return { path, release: release! };
    },
  );
  assert(await exists(path) && isScratchPath(path));
  release();
  release();
  assert(!await exists(path) && !isScratchPath(path));
});

Deno.test("withTemporaryData() deletes the directory if startup fails", async () => {
  let path = "";
  const start = (config: Readonly<Record<string, string>>) => {
    path = config["log.dirs"];
    return Promise.reject(new Error("startup failed"));
  };
  await assertRejects(() => withTemporaryData({}, start), Error, "startup failed");
  assert(path !== "" && !await exists(path));
});

Deno.test("withTemporaryData() does not delete a configured directory", async () => {
  const overrides = { "log.dirs": "/somewhere", "listeners": "PLAINTEXT://127.0.0.1:9999" };
  await withTemporaryData(overrides, (config, release) => {
    assertEquals([config, release, isScratchPath("/somewhere")], [overrides, undefined, false]);
    return Promise.resolve();
  });
});
