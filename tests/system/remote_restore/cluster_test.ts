/** A three-node cluster loses every disk, and is restored from its object store. */
import { type Admin, Kafka, logLevel } from "kafkajs";
import { assertEquals, assertMatch, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import type { Cluster } from "../../../server/local_cluster/start_cluster.ts";
import { KEYS, Site, succeeded } from "./fixture.ts";

const TIERED = "remote.storage.enable=true";
const ORDERS = Array.from({ length: 20 }, (_, i) => `order ${i}`);

function kafkaOf({ bootstrapServers }: Cluster): Kafka {
  const retry = { initialRetryTime: 20, maxRetryTime: 500, retries: 100 };
  return new Kafka({ brokers: bootstrapServers.split(","), logLevel: logLevel.NOTHING, retry });
}

async function withAdmin<T>(cluster: Cluster, use: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = kafkaOf(cluster).admin();
  await admin.connect();
  return await use(admin).finally(() => admin.disconnect());
}

async function assignments(cluster: Cluster) {
  const { topics } = await withAdmin(cluster, (admin) => admin.fetchTopicMetadata());
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionId, replicas, isr }) =>
      `${name}-${partitionId}: ${replicas}, ${isr.length} in sync`
    )
  ).sort();
}

/** An open transaction stops the uploads between the other two and their markers. */
async function writeTransactions(cluster: Cluster): Promise<void> {
  const started = [];
  for (const value of ["committed", "aborted", "open"]) {
    const producer = kafkaOf(cluster).producer({ transactionalId: value, idempotent: true });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: "payments", messages: [{ value }] });
    started.push({ producer, transaction });
  }
  const topics = [{ topic: "local", partitions: [{ partition: 0, offset: "1" }] }];
  await started[0].transaction.sendOffsets({ consumerGroupId: "pipeline", topics });
  await started[0].transaction.commit();
  await started[1].transaction.abort();
  for (const { producer } of started) await producer.disconnect();
}

async function registerSchema(site: Site, cluster: Cluster, type: string): Promise<string> {
  const file = await site.file(JSON.stringify({ type }), ".avsc");
  return await site.clientOf(cluster).command("schema", "register", type, file);
}

async function populate(site: Site, cluster: Cluster): Promise<void> {
  const { command, create, produce } = site.clientOf(cluster);
  await create("orders", ["-p", "2"], TIERED, "retention.ms=123456789");
  await create("single", ["-p", "3", "-r", "1"], TIERED);
  await create("secret", ["-p", "1"], TIERED, "takhin.encryption=true");
  await create("prices", ["-p", "1"], TIERED, "cleanup.policy=compact");
  await create("payments", ["-p", "1"], TIERED);
  await create("local", ["-p", "1"]);
  await produce("orders", ORDERS);
  for (const partition of ["0", "1", "2"]) await produce("single", [partition], "-p", partition);
  await produce("secret", ["hidden"]);
  await produce("prices", ["tea\t1", "tea\t2"], "--key-separator", "\t");
  await produce("local", ["lost", "lost too"]);
  await writeTransactions(cluster);
  await registerSchema(site, cluster, "string");
  for (const [topic, offset] of [["prices", "1"], ["local", "2"]]) {
    await command(
      "group",
      "reset-offsets",
      "billing",
      "-t",
      topic,
      "--to-offset",
      offset,
      "--execute",
    );
  }
  await command("user", "add", "alice", "--password-file", await site.file("a long password\n"));
  await command("acl", "add", "alice", "read", "--topic", "orders");
  await site.untilCheckpoint(({ acls }) => acls.size > 0);
  const ends = { orders: 20, single: 3, secret: 1, prices: 2, payments: 2 };
  await site.untilUploaded({ ...ends, _schemas: 1, __consumer_offsets: 4 });
}

async function assertRestored(site: Site, cluster: Cluster): Promise<void> {
  const { command, consume } = site.clientOf(cluster);
  assertEquals((await consume("orders")).sort(), ORDERS.toSorted());
  assertEquals((await consume("single")).sort(), ["0", "1", "2"]);
  assertEquals(await consume("secret"), ["hidden"]);
  assertEquals(await consume("prices", "--keys"), ["tea\t1", "tea\t2"]);
  assertEquals(await consume("payments", "--isolation", "read_committed"), ["committed"]);
  assertEquals(await consume("local"), []);
  assertStringIncludes(await command("topic", "describe", "orders"), "123456789");
  assertMatch(await command("acl", "list"), /alice.*orders/);
  assertStringIncludes(await command("user", "list"), "alice");
  assertStringIncludes(await command("schema", "show", "1"), "string");
  assertStringIncludes(await registerSchema(site, cluster, "long"), "schema ID 10001.");
  const committed = await withAdmin(cluster, (admin) => admin.fetchOffsets({ groupId: "billing" }));
  assertEquals(
    committed.map(({ topic, partitions }) => `${topic}: ${partitions[0].offset}`).sort(),
    ["local: 0", "prices: 1"],
  );
}

Deno.test("remote restore: brings back a three-node cluster that lost every disk, and fences the old one", async () => {
  await using site = await Site.create({
    ...KEYS,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  });
  let before: string[];
  let clusterId: string;
  {
    await using old = await site.start("old", 3);
    clusterId = old.clusterId;
    await populate(site, old);
    before = await assignments(old);
    succeeded(await site.remote("verify", "--read-data"));
    assertStringIncludes((await site.restore("new")).err, "specify --nodes 3");
    assertStringIncludes(succeeded(await site.restore("new", "--nodes", "1")), "is limited to 1");
    assertStringIncludes(
      (await site.restore("new", "--nodes", "3", "--apply")).err,
      "still running",
    );
    assertEquals((await site.status()).generation, 0);
    const report = succeeded(await site.restore("new", "--nodes", "3", "--apply", "--force"));
    assertMatch(report, /^local +1 +3 +none: the topic is not tiered$/m);
    assertStringIncludes(report, "Reset group billing on local-0 from offset 2 to 0.");
    assertStringIncludes(report, "Reset group pipeline on local-0 from offset 1 to 0.");
    const fenced = await site.status();
    await site.untilLogged("has taken it over");
    assertEquals(await site.status(), fenced);
    for (const nodeId of old.nodeIds) await old.kill(nodeId);
  }
  await Deno.remove(site.directory.join("old"), { recursive: true });

  await using cluster = await site.start("new", 3);
  assertEquals(cluster.clusterId, clusterId);
  const isAsBefore = async () => (await assignments(cluster)).join() === before.join();
  await waitUntil(isAsBefore, "the original assignments with full ISRs");
  await assertRestored(site, cluster);

  // The other two nodes have become voters and complete replicas.
  await cluster.stop(1);
  const { create, produce, consume } = site.clientOf(cluster);
  await produce("orders", ["after"]);
  await create("later", ["-p", "1", "-r", "2"]);
  await site.untilUploaded({ orders: 21 });
  await site.untilCheckpoint(({ topicsByName }) => topicsByName.has("later"));
  assertEquals((await consume("orders")).sort(), [...ORDERS, "after"].sort());
  assertEquals(await consume("payments", "--isolation", "read_committed"), ["committed"]);
  succeeded(await site.remote("verify", "--read-data"));
  for (const nodeId of cluster.running) await cluster.kill(nodeId);
});
