/** `takhin remote restore` without the old configuration, and again after a mistake. */
import { incarnationOf } from "../../../cluster/image/incarnation.ts";
import {
  encodeCheckpoint,
  readLatestCheckpoint,
} from "../../../cluster/remote_restore/checkpoint.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../../../lib/testing/assert.ts";
import type { Cluster } from "../../../server/local_cluster/start_cluster.ts";
import { KEYLESS } from "../../../storage/encryption/batch_cipher.ts";
import { readOwner, writeOwner } from "../../../storage/remote/store_owner.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

const TIERED = "remote.storage.enable=true";
const WITH_KEY = `--set=${Object.entries(KEYS)[0].join("=")}`;

/** Restores without waiting for a heartbeat. A local cluster keeps its only node in a subdirectory. */
async function restore(site: Site, data: string, ...args: string[]): Promise<string> {
  return succeeded(await site.restore(`${data}/node-1`, "--apply", "--force", ...args));
}

async function populate(site: Site, cluster: Cluster): Promise<void> {
  const { command, create, produce } = site.clientOf(cluster);
  await command("user", "add", "alice", "--password-file", await site.file("a long password\n"));
  await command("schema", "register", "first", await site.file('"string"', ".avsc"));
  await create("orders", ["-p", "1"], TIERED, "max.message.bytes=54321");
  await produce("orders", ["one"]);
  await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("orders"));
  await site.untilUploaded({ orders: 1, _schemas: 1 });
}

/** Removes the settings and the heartbeat, which earlier versions did not write. */
async function downgradeStore({ store }: Site): Promise<void> {
  const { key, image, createdMs } = (await readLatestCheckpoint(store, KEYLESS))!;
  await store.put(key, runToCompletion(encodeCheckpoint(image, KEYLESS, createdMs)));
  const { owner: { clusterId, lineage, generation }, tag } = (await readOwner(store))!;
  await writeOwner(store, { clusterId, lineage, generation }, tag);
}

Deno.test("remote restore: a second restore includes what a first one omitted, and reuses no schema ID", async () => {
  await using site = await Site.create();
  {
    await using old = await site.start("old", 1, KEYS);
    await populate(site, old);
  }
  await restore(
    site,
    "first",
    "--without-secrets",
    "--exclude-topic=orders",
    "--exclude-topic=_schemas",
  );
  {
    await using first = await site.start("first", 1);
    const { command, create } = site.clientOf(first);
    const registered = await command(
      "schema",
      "register",
      "next",
      await site.file('"long"', ".avsc"),
    );
    assertStringIncludes(registered, "schema ID 10001.");
    await site.untilUploaded({ _schemas: 2 });
    for (let i = 0; i < 6; i++) {
      await create(`later-${i}`, ["-p", "1"]);
      await site.untilCheckpoint(({ topicsByName }) => topicsByName.has(`later-${i}`));
    }
  }
  const report = await restore(site, "second", WITH_KEY);
  {
    await using second = await site.start("second", 1, KEYS);
    const { command, consume } = site.clientOf(second);
    assertEquals(await consume("orders"), ["one"]);
    assertStringIncludes(await command("topic", "describe", "orders"), "54321");
    assertStringIncludes(await command("user", "list"), "alice");
    await site.untilCheckpoint((image) => incarnationOf(image)?.generation === 2);
  }
  assertStringIncludes(report, "excluded topic _schemas. A new topic has its name");
  const [, key] = /to restore the old one, add --checkpoint (\S+)\./.exec(report)!;
  assertStringIncludes(
    await restore(site, "third", WITH_KEY, "--checkpoint", key),
    "IDs from 30001",
  );
  await using third = await site.start("third", 1, KEYS);
  assertStringIncludes(await site.clientOf(third).command("schema", "show", "1"), "string");
});

Deno.test("remote restore: requires users for SCRAM, and keeps the operator's files", async () => {
  await using site = await Site.create();
  {
    await using old = await site.start("old", 1, {
      "log.retention.hours": "900",
      "initial.users": "bob:hunter22",
    });
    await populate(site, old);
  }
  const printed = succeeded(await site.remote("status", "--print-config"));
  assertMatch(printed, /^log.retention.hours=900$/m);
  assertStringIncludes(printed, `takhin.remote.url=${site.url}\n`);
  assertEquals(printed.includes("hunter22"), false);
  const scram = "--set=sasl.enabled.mechanisms=SCRAM-SHA-256";
  assertStringIncludes((await site.restore("new", "--apply", scram)).err, "no SCRAM users");
  assertEquals((await site.status()).generation, 0);
  await restore(site, "first", scram, "--without-users");
  {
    await using _first = await site.start("first", 1);
    await site.untilCheckpoint(({ nextProducerId }) => nextProducerId >= 1e9);
  }
  const directory = site.directory.join("second", "node-1");
  await Deno.mkdir(`${directory}/keys-1`, { recursive: true });
  await Deno.writeTextFile(`${directory}/restore.incomplete`, "orders");
  await restore(site, "second", scram, "--set=initial.users=admin:another password");
  assertEquals((await Deno.stat(`${directory}/keys-1`)).isDirectory, true);
  await Deno.remove(`${directory}/keys-1`);
  await using second = await site.start("second", 1);
  assertStringIncludes(await site.clientOf(second).command("user", "list"), "admin");
});

Deno.test("remote restore: for an earlier version, notices a listening broker and lets nothing expire", async () => {
  await using site = await Site.create();
  let port: number;
  {
    await using old = await site.start("old", 1);
    await populate(site, old);
    port = Number(old.bootstrapServers.split(":").at(-1));
  }
  await downgradeStore(site);
  {
    using _broker = Deno.listen({ hostname: "127.0.0.1", port });
    assertStringIncludes((await site.restore("new", "--apply")).err, `${port} accepts connections`);
  }
  for (
    const [setting, expected] of [["ms=1", "-1"], ["bytes=-1", "-1"], ["hours=1000", "3600000000"]]
  ) {
    const plan = JSON.parse(
      succeeded(await site.restore("new", "--json", `--set=log.retention.${setting}`)),
    );
    assertEquals(plan.topics.at(-1).addedConfigs, { "retention.ms": expected });
    const lifted = expected === "-1" ? [{ topic: "orders", limits: { "retention.ms": null } }] : [];
    assertEquals(plan.liftedRetention, lifted);
  }
});
