import { readManifests } from "../../../cluster/remote_restore/store_contents.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../../config/internal_topics.ts";
import { systemClock as clock } from "../../../lib/async/clock.ts";
import { systemFiles as files } from "../../../lib/fs/files.ts";
import { systemRandom as random } from "../../../lib/random.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { DirectIo } from "../../../storage/remote/direct_io.ts";
import { batchesIn } from "../../../storage/remote/object_builder.ts";
import { committedRecords, ConnectNode, fileSink } from "../../support/connect/connect_node.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

const SECRET = "a-database-password";

async function createConnector({ httpUrl, files }: ConnectNode, name: string): Promise<void> {
  const config = { ...fileSink(files.join(name), "lines"), password: SECRET };
  const body = JSON.stringify({ name, config, initial_state: "STOPPED" });
  const response = await fetch(`${httpUrl}/connect/connectors`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body,
  });
  assertEquals(response.status, 201, await response.text());
}

/** Returns whether each stored batch of the config topic is encrypted. */
async function storedEncryption({ store }: Site): Promise<boolean[]> {
  const io = new DirectIo({ store, files, clock, random });
  const found: boolean[] = [];
  for (const { objects: { prefix }, manifest } of await readManifests(io)) {
    for (
      const { name, chunks: [chunk] } of prefix.includes(CONNECT_CONFIGS_TOPIC)
        ? manifest.entries
        : []
    ) {
      for (const batch of batchesIn((await io.readChunk(prefix + name, chunk)).batches)) {
        found.push(batch.isEncrypted);
      }
    }
  }
  return found;
}

Deno.test("remote restore: connectors that are older than the encryption key reach the store only encrypted", async () => {
  await using site = await Site.create(KEYS);
  {
    await using connect = await ConnectNode.start({
      "remote.log.storage.system.enable": "true",
      ...site.storeConfigs,
      "remote.log.manager.task.interval.ms": "50",
    });
    await createConnector(connect, "before");
    await site.untilCheckpoint(({ topicsByName }) => topicsByName.has(CONNECT_CONFIGS_TOPIC));
    assertStringIncludes(
      (await site.restore("new/node-1", "--force")).out,
      "No connectors are restored",
    );
    await connect.node.restart({ configs: KEYS });
    await site.untilUploaded({ [CONNECT_CONFIGS_TOPIC]: 2 });
    await createConnector(connect, "after");
    await site.untilUploaded({ [CONNECT_CONFIGS_TOPIC]: 4 });
  }
  assertEquals(new Set(await storedEncryption(site)), new Set([true]));
  succeeded(await site.restore("new/node-1", "--apply", "--force"));
  await using cluster = await site.start("new", 1);
  // Only brokers can read this topic.
  using client = cluster["brokers"].get(1)!.serviceHost.internalClient("test");
  const configs = (await committedRecords(client, CONNECT_CONFIGS_TOPIC))
    .map(({ value }) => new TextDecoder().decode(value!));
  assertEquals(configs.filter((each) => each.includes(SECRET)).length, 2);
});
