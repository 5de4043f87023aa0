/** `takhin remote status|verify|restore` on the store of a single node that has stopped. */
import { existsSync } from "node:fs";
import { listAll } from "../../../lib/object_store/testing/store_suite.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

/** Leaves a store with two tiered topics and a user, and returns the cluster ID. */
async function writeStore(site: Site, configs: Readonly<Record<string, string>>): Promise<string> {
  await using cluster = await site.start("old", 1, configs);
  const { command, create, produce } = site.clientOf(cluster);
  await command("user", "add", "alice", "--password-file", await site.file("a long password\n"));
  for (const topic of ["orders", "prices"]) {
    await create(topic, ["-p", "1"], "remote.storage.enable=true");
    await produce(topic, ["one", "two"]);
  }
  await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("prices"));
  await site.untilUploaded({ orders: 2, prices: 2 });
  return cluster.clusterId;
}

async function contentsOf({ store }: Site): Promise<string[]> {
  const describe = async (key: string) => `${key} ${(await store.get(key))!.bytes.toHex()}`;
  return await Promise.all((await listAll(store)).map(describe));
}

async function dataObjectOf({ store }: Site, topic: string): Promise<string> {
  return (await listAll(store)).find((key) => key.includes(`/${topic}.`) && key.endsWith(".data"))!;
}

Deno.test("remote: status, verify, a dry run and a new cluster with the same ID change no object", async () => {
  await using site = await Site.create();
  assertStringIncludes((await site.remote("status")).err, "no cluster has used it");
  const clusterId = await writeStore(site, KEYS);
  const before = await contentsOf(site);

  const status = succeeded(await site.remote("status"));
  assertStringIncludes(status, `${clusterId}, generation 0`);
  assertMatch(status, /^Encryption keys: +first$/m);
  assertMatch(status, /^orders +0 +0 +2 +1 /m);
  const verified = succeeded(await site.remote("verify", "--read-data"));
  assertEquals(verified, "Verified 2 objects in 2 partitions: no problems.\n");

  const keyless = await site.restore("new", "--apply");
  assertEquals(keyless.code, 1);
  assertStringIncludes(keyless.err, "encrypted with key first");
  const plan = succeeded(await site.restore("new", "--without-secrets"));
  assertStringIncludes(plan, "not restored, because encryption key first is missing");
  assertStringIncludes(plan, "Nothing was changed");
  const planned = JSON.parse(succeeded(await site.restore("new", "--without-secrets", "--json")));
  assertEquals([planned.applied, planned.clusterId], [false, clusterId]);
  assertEquals(existsSync(site.directory.join("new")), false);
  assertStringIncludes((await site.restore("old", "--apply")).err, "is not empty");

  await using _empty = await site.start("empty", 1, { "cluster.id": clusterId });
  await site.untilLogged("an earlier cluster with the same cluster ID");
  assertEquals(await contentsOf(site), before);
});

Deno.test("remote: verify reports corruption, and a restore can exclude the topic", async () => {
  await using site = await Site.create({ "initial.users": "admin:another password" });
  await writeStore(site, {});
  const orders = await dataObjectOf(site, "orders");
  const prices = await dataObjectOf(site, "prices");
  const intact = (await site.store.get(orders))!.bytes;
  await site.store.put(orders.replace(/[\da-f]{16}\.data$/, `${"0".repeat(16)}.data`), intact);
  await site.store.put(orders, intact.with(20, intact[20] ^ 1));
  assertMatch(succeeded(await site.remote("verify")), /^Not in a manifest: .*0{16}\.data$/m);
  const corrupt = await site.remote("verify", "--read-data");
  assertEquals(corrupt.code, 1);
  assertStringIncludes(corrupt.err, "does not match its checksum");
  await site.store.put(orders, intact.subarray(1));
  await site.store.delete([prices]);
  const { problems } = JSON.parse((await site.remote("verify", "--json")).out);
  assertMatch(problems.join("\n"), /orders.* bytes instead of \d+\n.*prices.* does not exist$/);
  await site.store.put(orders, intact);

  const failed = await site.restore("new", "--apply");
  assertEquals(failed.code, 1);
  assertStringIncludes(failed.err, "prices-0 lacks offsets 0 to 1");
  const restored = await site.restore("new", "--apply", "--exclude-topic", "prices", "--json");
  const { applied, warnings, offsetResets } = JSON.parse(succeeded(restored));
  assertEquals([applied, offsetResets], [true, []]);
  assertStringIncludes(warnings.join(), "not restored, because the cluster had no encryption key");

  // A local cluster keeps its only node in a subdirectory.
  await Deno.mkdir(site.directory.join("local"));
  await Deno.rename(site.directory.join("new"), site.directory.join("local", "node-1"));
  await using cluster = await site.start("local", 1);
  const { command, consume } = site.clientOf(cluster);
  assertEquals(await consume("orders"), ["one", "two"]);
  const users = await command("user", "list");
  assertEquals([users.includes("admin"), users.includes("alice")], [true, false]);
  await site.untilCheckpoint(({ topicsByName }) => !topicsByName.has("prices"));
  await site.untilLogged("keeping remote objects of a topic that this cluster does not know");
  const { generation, unknownDirectories } = await site.status();
  assertEquals([generation, unknownDirectories.length], [1, 1]);
});
