/** The snapshot commands on topics whose records have left the brokers' disks. */
import { run } from "../../../cli/testing/run.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST_LOCAL, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import type { Cluster } from "../../../server/local_cluster/start_cluster.ts";
import { readCommitted } from "../../support/committed_records.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

const COMMITTED = ["remote 0", "remote 2", "local"];

const recordOf = (text: string) => ({
  topic: "t",
  value: new TextEncoder().encode(text),
  timestamp: Date.now(),
});

/** Leaves an encrypted topic with `COMMITTED`, and with an aborted transaction in the store. */
async function populate(site: Site, cluster: Cluster): Promise<void> {
  const { create, command, produce } = site.clientOf(cluster);
  const configs = ["remote.storage.enable=true", "local.retention.ms=1", "takhin.encryption=true"];
  await create("t", ["-p", "1"], ...configs);
  using client = new ClusterClient({ bootstrapServers: cluster.bootstrapServers });
  const producer = await TransactionalProducer.create(client, { transactionalId: "x" });
  const untilEvicted = (end: number) =>
    waitUntil(async () => await listOffset(client, "t", 0, EARLIEST_LOCAL) === end, "the eviction");
  for (const i of [0, 1, 2]) {
    await producer.send([recordOf(`remote ${i}`)]);
    await (i === 1 ? producer.abort() : producer.commit());
    await untilEvicted(2 * i + 2);
  }
  for (const id of cluster.nodeIds) {
    const directory = site.directory.join(`data/node-${id}/t-0`);
    const segments = () => systemFiles.list(directory).filter(({ name }) => name.endsWith(".log"));
    await waitUntil(() => parseInt(segments()[0].name, 10) === 6, `the eviction on node ${id}`);
  }
  await command("topic", "alter", "t", "--config=local.retention.ms=-2");
  await produce("t", ["local"]);
  assertEquals(await listOffset(client, "t", 0, LATEST), 7);
}

function create(site: Site, node: number, to: string, ...args: string[]) {
  const directories = ["--log-dirs", site.directory.join(`data/node-${node}`), "--to", to];
  return run("snapshot", "create", "--all-topics", ...directories, ...args);
}

function storeOptions({ storeConfigs }: Site): string[] {
  return Object.entries(storeConfigs).map((entry) => `--set=${entry.join("=")}`);
}

/** Restores to a node that has no store, and returns the values for `read_committed`. */
async function restoredValues(to: string, ...args: string[]): Promise<string[]> {
  succeeded(await run("snapshot", "restore", "--to", to, ...args));
  await using node = await TestBroker.start({ "log.dirs": to, ...KEYS });
  using client = node.broker.serviceHost.internalClient("test");
  const start = await listOffset(client, "t", 0, EARLIEST_LOCAL);
  return (await readCommitted(client, "t", 0, start)).records.map(({ value }) => atob(value!));
}

/** Removes the remote records, which earlier releases did not include. */
function downgrade(snapshot: string): void {
  const manifest = JSON.parse(Deno.readTextFileSync(`${snapshot}/snapshot.json`));
  const [partition] = manifest.topics.find(({ name }: { name: string }) => name === "t").partitions;
  const files = partition.files.slice(-1);
  Object.assign(partition, { remoteStartOffset: 0, startOffset: 6, records: 1, files });
  Deno.writeTextFileSync(`${snapshot}/snapshot.json`, JSON.stringify(manifest));
}

Deno.test("snapshot: a tiered topic is restored whole, from a running or a stopped node", async () => {
  await using site = await Site.create(KEYS);
  const [running, stopped, failed] = ["a", "b", "c"].map((name) => site.directory.join(name));
  {
    await using cluster = await site.start("data", 1);
    await populate(site, cluster);
    const live = ["-b", cluster.bootstrapServers];
    succeeded(await create(site, 1, running, ...live, ...storeOptions(site)));
    const withoutStore = await create(site, 1, failed, ...live);
    assertEquals(withoutStore.code, 1);
    assertStringIncludes(withoutStore.err, "with the broker's --config");
    succeeded(await create(site, 1, failed, ...live, "--exclude-topic=t"));
  }
  succeeded(await create(site, 1, stopped, ...storeOptions(site)));
  for (const snapshot of [running, stopped]) {
    succeeded(await run("snapshot", "verify", snapshot));
    assertEquals(await restoredValues(`${snapshot}-data`, snapshot), COMMITTED);
  }

  downgrade(stopped);
  for (const args of [["verify"], ["restore", "--to", `${stopped}-old`]]) {
    const { code, err } = await run("snapshot", ...args, stopped);
    assertEquals(code, 1);
    assertStringIncludes(err, "t lacks its oldest 6 offsets");
  }
  assertEquals(await restoredValues(`${stopped}-old`, stopped, "--accept-loss"), ["local"]);
});

Deno.test("snapshot: a cluster's tiered topic is restored whole if any part has it", async () => {
  await using site = await Site.create(KEYS);
  const parts = [1, 2, 3].map((node) => site.directory.join(`part-${node}`));
  {
    await using cluster = await site.start("data", 3);
    await populate(site, cluster);
    for (const [i, part] of parts.entries()) {
      const live = ["--part", "-b", cluster.bootstrapServers];
      succeeded(await create(site, i + 1, part, ...live, ...storeOptions(site)));
    }
  }
  assertEquals(await restoredValues(site.directory.join("all"), ...parts), COMMITTED);
  parts.slice(0, 2).forEach(downgrade);
  assertEquals(await restoredValues(site.directory.join("mixed"), ...parts), COMMITTED);
  downgrade(parts[2]);
  assertStringIncludes((await run("snapshot", "verify", ...parts)).err, "t lacks its oldest");
});

Deno.test("snapshot: a restored node with the original's config leaves its store unchanged", async () => {
  await using site = await Site.create(KEYS);
  {
    await using cluster = await site.start("data", 1);
    await populate(site, cluster);
  }
  const snapshot = site.directory.join("snapshot");
  succeeded(await create(site, 1, snapshot, ...storeOptions(site)));
  succeeded(await run("snapshot", "restore", snapshot, "--to", site.directory.join("new/node-1")));
  const list = async () => (await site.store.list("")).objects;
  const before = await list();
  await using restored = await site.start("new", 1);
  await site.clientOf(restored).command("topic", "delete", "t", "--yes");
  await site.untilLogged("the object store belongs to cluster");
  assertEquals(await list(), before);
});
