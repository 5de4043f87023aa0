/** What a snapshot preserves in addition to the records. */
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { OFFSETS_RETENTION, restoreNotesOf } from "../../../cluster/backup/restored_settings.ts";
import { incarnationOf } from "../../../cluster/image/incarnation.ts";
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { restoreTimeOf } from "../../../cluster/image/restore_point.ts";
import { readStoredImage } from "../../../cluster/metadata/stored_image.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { AlterClientQuotas } from "../../../protocol/messages/49_alter_client_quotas.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { startWithStore } from "../../../tests/support/node_with_store.ts";
import { type Configs, createTopic, TestBroker } from "../../../tests/support/test_broker.ts";
import { batchOf, produceBatch } from "../../../tests/support/wire_records.ts";
import { lines, run } from "../../testing/run.ts";

async function mustRun(...args: string[]): Promise<string> {
  const { code, out, err } = await run(...args);
  assertEquals(code, 0, err);
  return out;
}

function imageIn(directory: string): MetadataImage {
  return readStoredImage(systemFiles, `${directory}/__cluster_metadata-0`);
}

function topicConfigs(image: MetadataImage, topic: string): Configs {
  return Object.fromEntries(configsOf(image, ConfigResourceType.TOPIC, topic));
}

/** The topic `orders` has two records that are years old. */
async function sourceOf(configs: Configs, start = TestBroker.start) {
  const node = await start({ ...configs, "log.initial.task.delay.ms": "86400000" });
  const root = await Deno.makeTempDir({ prefix: "takhin_" });
  const client = await node.connect();
  await createTopic(client, "orders");
  await produceBatch(client, "orders", batchOf(["one", "two"]));
  let count = 0;
  return {
    node,
    client,
    live: ["--bootstrap-server", `127.0.0.1:${node.port}`],
    async create(...args: string[]): Promise<string> {
      const to = `${root}/${count++}`;
      await mustRun("snapshot", "create", "--log-dirs", node.directory, "--to", to, ...args);
      return to;
    },
    async restore(...args: string[]): Promise<{ out: string; to: string; image: MetadataImage }> {
      const to = `${root}/${count++}`;
      return {
        out: await mustRun("snapshot", "restore", "--to", to, ...args),
        to,
        image: imageIn(to),
      };
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await node[Symbol.asyncDispose]();
      await Deno.remove(root, { recursive: true });
    },
  };
}

/** Removes the fields that earlier releases did not write. */
function downgrade(snapshot: string): string {
  const path = `${snapshot}/snapshot.json`;
  const manifest = JSON.parse(
    Deno.readTextFileSync(path),
    (key, value) => ["settings", "inheritedConfigs"].includes(key) ? undefined : value,
  );
  Deno.writeTextFileSync(path, JSON.stringify(manifest));
  return snapshot;
}

Deno.test("snapshot: topics keep their inherited retention, and expire nothing if it is unknown", async () => {
  await using source = await sourceOf({ "log.retention.ms": "-1", "log.cleanup.policy": "" });
  const configsAfter = async (snapshot: string) =>
    topicConfigs((await source.restore(snapshot)).image, "orders");
  const unlimited = { "retention.ms": "-1", "retention.bytes": "-1" };
  const live = await source.create("--all-topics", ...source.live);
  assertEquals(await configsAfter(live), { "retention.ms": "-1", "cleanup.policy": "" });
  assertEquals(await configsAfter(downgrade(live)), unlimited);
  await source.node.broker.close();
  assertEquals(await configsAfter(await source.create("--all-topics")), unlimited);
  const configured = await source.create("--all-topics", "--set", "log.cleanup.policy=compact");
  assertEquals(await configsAfter(configured), { "cleanup.policy": "compact" });
});

Deno.test("snapshot: a restored node keeps all records, whatever retention it is started with", async () => {
  await using source = await sourceOf({});
  const value = new Uint8Array(1);
  const topics = {
    recent: {},
    both: { "cleanup.policy": "compact,delete", "retention.ms": "60000" },
    sized: { "retention.bytes": "0" },
  };
  for (const [name, configs] of Object.entries(topics)) {
    await createTopic(source.client, name, { configs });
    await produceBatch(
      source.client,
      name,
      buildBatch([{ key: value, value, timestamp: Date.now() }]),
    );
  }
  const live = await source.create("--all-topics", ...source.live);
  const { out } = await source.restore(live);
  assertEquals(lines(out).filter((line) => line.startsWith("  takhin topic alter")), [
    "  takhin topic alter both --config retention.ms=60000",
    "  takhin topic alter orders --config retention.ms=604800000",
    "  takhin topic alter sized --config retention.bytes=0",
  ]);
  const old = downgrade(await source.create("--all-topics", ...source.live));
  await source.node.broker.close();
  for (const snapshot of [live, old, await source.create("--all-topics")]) {
    await using restored = await TestBroker.start({
      "log.dirs": (await source.restore(snapshot)).to,
      "log.retention.ms": "1",
      "log.retention.bytes": "0",
      "log.initial.task.delay.ms": "0",
      "log.retention.check.interval.ms": "10",
    });
    using client = restored.broker.serviceHost.internalClient("test");
    const wire = await restored.connect();
    await createTopic(wire, "witness");
    for (const end of [1, 2]) {
      await produceBatch(wire, "witness", batchOf(["expired"]));
      await waitUntil(async () => await listOffset(client, "witness", 0, EARLIEST) === end);
    }
    for (const name of ["orders", ...Object.keys(topics)]) {
      assertEquals(await listOffset(client, name, 0, EARLIEST), 0, name);
    }
  }
});

Deno.test("snapshot: with the node's config file, a topic whose records are safe gets no config", async () => {
  await using source = await sourceOf({});
  await createTopic(source.client, "recent");
  await produceBatch(source.client, "recent", buildBatch([{ value: null, timestamp: Date.now() }]));
  const snapshot = await source.create("--all-topics", ...source.live);
  Deno.writeTextFileSync(`${snapshot}.properties`, "num.partitions=2\n");
  const { out } = await source.restore(snapshot, "--config", `${snapshot}.properties`, "--json");
  const { addedConfigs, liftedRetention } = JSON.parse(out);
  assertEquals(addedConfigs, { orders: { "retention.ms": "-1" } });
  assertEquals(liftedRetention, [{ topic: "orders", limits: { "retention.ms": "604800000" } }]);
});

Deno.test("snapshot: --exclude-topic omits a topic, and rejects a mistyped name", async () => {
  await using source = await sourceOf({});
  await createTopic(source.client, "large");
  const exclude = (name: string) => ["--all-topics", "--exclude-topic", name, ...source.live];
  const { out, image } = await source.restore(await source.create(...exclude("large")));
  assertEquals([...image.topicsByName.keys()], ["orders"]);
  assertStringIncludes(out, "The snapshot omits: topic large.");
  await assertRejects(() => source.create(...exclude("lagre")), Error, "topic lagre not found");
});

Deno.test("snapshot: ACLs and quotas are always restored, and credentials only from a full snapshot", async () => {
  await using source = await sourceOf({
    "initial.users": "admin:secret",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  });
  await mustRun("acl", "add", "alice", "read", "--topic", "orders", ...source.live);
  const entity = [{ entityType: "user", entityName: "alice" }];
  const ops = [{ key: "producer_byte_rate", value: 1000, remove: false }];
  await source.client.request(AlterClientQuotas, 1, { entries: [{ entity, ops }] });
  const full = await source.create("--all-topics", ...source.live);
  const { image } = await source.restore(full);
  for (const part of ["acls", "clientQuotas", "scramCredentials"] as const) {
    assert(image[part].size > 0, part);
    assertEquals([...image[part]], [...imageIn(source.node.directory)[part]]);
  }
  if (Deno.build.os !== "windows") {
    assertEquals(Deno.statSync(`${full}/settings.checkpoint`).mode! & 0o077, 0);
  }
  for (const args of [["--topics", "orders"], ["--all-topics", "--without-secrets"]]) {
    const snapshot = await source.create(...args, ...source.live);
    const locked = await source.restore(snapshot);
    assertEquals([locked.image.acls.size, locked.image.scramCredentials.size], [
      image.acls.size,
      0,
    ]);
    assertStringIncludes(locked.out, "No client can authenticate");
    const scram = ["--set", "sasl.enabled.mechanisms=SCRAM-SHA-256", "--to", `${snapshot}-data`];
    assertStringIncludes(
      (await run("snapshot", "restore", snapshot, ...scram)).err,
      "has no users",
    );
    const again = await source.restore(snapshot, "--set", "initial.users=root:new");
    assertEquals(Array.from(again.image.scramCredentials.values(), ({ name }) => name), [
      "root",
      "root",
    ]);
  }
  Deno.truncateSync(`${full}/settings.checkpoint`, 100);
  assertStringIncludes(
    (await run("snapshot", "verify", full)).err,
    "settings.checkpoint: checksum",
  );
});

Deno.test("snapshot: schema and producer IDs skip those that the source may have assigned", async () => {
  await using source = await sourceOf({});
  await createTopic(source.client, "_schemas");
  const value = new TextEncoder().encode('{"id":70000}');
  await produceBatch(source.client, "_schemas", buildBatch([{ key: value, value, timestamp: 0 }]));
  const full = await source.create("--all-topics", ...source.live);
  const partial = await source.create("--topics", "orders", ...source.live);
  const old = downgrade(await source.create("--all-topics", ...source.live));
  for (const args of [[full], [full, "--topics", "orders"], [partial], [old]]) {
    const { image } = await source.restore(...args);
    assertEquals(topicConfigs(image, "_schemas")["takhin.schemas.first.id"], "80000");
    assert(image.nextProducerId > imageIn(source.node.directory).nextProducerId);
  }
});

Deno.test("snapshot: a restored node lacks the identity that owns the object store", async () => {
  await using source = await sourceOf({}, (configs) => startWithStore(configs!));
  await waitUntil(() => incarnationOf(imageIn(source.node.directory)) !== null);
  const { image } = await source.restore(await source.create("--all-topics", ...source.live));
  const keys = [...image.configs.values()].flatMap((configs) => [...configs.keys()]);
  assertEquals(keys.filter((key) => key.includes("remote")), []);
});

Deno.test("snapshot: committed offsets keep their retention", async () => {
  await using source = await sourceOf({
    [OFFSETS_RETENTION]: "99999",
    "offsets.topic.num.partitions": "1",
  });
  const startMs = Date.now();
  using client = source.node.broker.serviceHost.internalClient("test");
  await commitOffsets(client, "readers", [{ topic: "orders", partition: 0, offset: 1 }]);
  const { image } = await source.restore(await source.create("--all-topics", ...source.live));
  assertEquals(restoreNotesOf(image).get(OFFSETS_RETENTION), "99999");
  assert(restoreTimeOf(image) >= startMs);
});
