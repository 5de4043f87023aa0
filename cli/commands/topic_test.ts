import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { FakeCluster } from "../../client/testing/fake_groups.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { produceBatch } from "../../tests/support/wire_records.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { lines, type Run, run } from "../testing/run.ts";

/** Starts a node and returns a runner for topic commands. */
async function withTopics() {
  const node = await TestBroker.start({ "num.partitions": "2" });
  const topic = (...args: string[]): Promise<Run> =>
    run("topic", ...args, "--bootstrap-server", `127.0.0.1:${node.port}`);
  return { topic, node, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

/** Returns the parsed output of `topic describe --json`. */
async function described(topic: (...args: string[]) => Promise<Run>, name: string) {
  return JSON.parse((await topic("describe", name, "--json")).out);
}

Deno.test("topic: creates, lists, describes, alters and deletes topics", async () => {
  await using fixture = await withTopics();
  const { topic } = fixture;
  const created = await topic("create", "orders", "-p", "3", "-r", "1", "-c", "retention.ms=7s");
  assertEquals(created, { code: 0, out: "Created topic orders with 3 partitions.\n", err: "" });
  await topic("create", "audit");
  assertEquals((await topic("list")).out, "audit\norders\n");

  const { out } = await topic("describe", "orders");
  const [head, config, header, ...partitions] = lines(out);
  assertMatch(head, /^orders {2}id [\w-]{22} {2}partitions 3 {2}size 0 bytes$/);
  assertEquals(config, "  retention.ms=7000");
  assertEquals(partitions.length, 3);
  assertEquals(header, "  PARTITION  LEADER  EPOCH  REPLICAS  ISR  START-OFFSET  END-OFFSET  SIZE");
  assertMatch(partitions[0], /^ +0 +1 +\d+ +1 +1 +0 +0 +0 bytes$/);

  const altered = await topic(
    "alter",
    "orders",
    "--partitions=5",
    "--config=segment.ms=1m",
    "--delete-config=retention.ms",
  );
  assertEquals(altered, { code: 0, out: "Altered topic orders.\n", err: "" });
  const after = await described(topic, "orders");
  assertEquals([after.configs, after.partitions.length], [{ "segment.ms": "60000" }, 5]);

  const deleted = await topic("delete", "orders", "audit");
  assertEquals(deleted.code, 0);
  assertEquals(lines(deleted.out), ["Deleted topic orders.", "Deleted topic audit."]);
  assertEquals(await topic("list"), { code: 0, out: "", err: "" });
});

Deno.test("topic create: uses the broker's default partition count and replication factor", async () => {
  await using fixture = await withTopics();
  await fixture.topic("create", "t");
  const { partitions } = await described(fixture.topic, "t");
  assertEquals(partitions.map(({ replicas }: { replicas: number[] }) => replicas), [[1], [1]]);
});

Deno.test("topic: --json prints one object per line", async () => {
  await using fixture = await withTopics();
  const { topic } = fixture;
  await topic("create", "b", "-p", "1", "-c", "cleanup.policy=compact");
  await topic("create", "a");
  const batch = buildBatch([{ key: Uint8Array.of(1), timestamp: Date.now() }]);
  await produceBatch(await fixture.node.connect(), "b", batch);
  const listed = lines((await topic("list", "--json")).out).map((line) => JSON.parse(line));
  assertEquals(listed.map(({ name, partitions }) => [name, partitions]), [["a", 2], ["b", 1]]);
  const both = lines((await topic("describe", "a", "b", "--json")).out);
  assertEquals(both.length, 2);
  const { partitions: [{ leaderEpoch, ...partition }], ...rest } = await described(topic, "b");
  assertEquals(rest, { name: "b", id: listed[1].id, configs: { "cleanup.policy": "compact" } });
  assertEquals(partition, {
    partition: 0,
    leader: 1,
    replicas: [1],
    inSync: [1],
    startOffset: 0,
    endOffset: 1,
    sizeBytes: batch.length,
  });
  assert(Number.isInteger(leaderEpoch));
});

Deno.test("topic: a failure prints Kafka's error on one line and exits with 1", async () => {
  await using fixture = await withTopics();
  const { topic } = fixture;
  await topic("create", "t");
  const cases: [args: string[], error: string][] = [
    [["create", "t"], "TOPIC_ALREADY_EXISTS"],
    [["create", "in valid"], "INVALID_TOPIC_EXCEPTION"],
    [["create", "u", "-r", "3"], "INVALID_REPLICATION_FACTOR"],
    [["create", "u", "-c", "no.such.key=1"], "INVALID_CONFIG"],
    [["describe", "unknown"], "UNKNOWN_TOPIC_OR_PARTITION"],
    [["delete", "unknown"], "UNKNOWN_TOPIC_OR_PARTITION"],
    [["alter", "t", "-p", "1"], "INVALID_PARTITIONS"],
    [["alter", "t", "-c", "segment.bytes=1kB"], "INVALID_CONFIG"],
    [["alter", "unknown", "-p", "9"], "UNKNOWN_TOPIC_OR_PARTITION"],
  ];
  for (const [args, error] of cases) {
    const { code, out, err } = await topic(...args);
    assertEquals([code, out], [1, ""], args.join(" "));
    assertEquals(lines(err).length, 1, err);
    assert(err.startsWith(`takhin: ${error}: `), err);
  }
  assertEquals((await topic("list")).out, "t\n");
});

Deno.test("topic: describe and delete report an unknown topic once and continue", async () => {
  await using fixture = await withTopics();
  const { topic } = fixture;
  for (const name of ["a", "b"]) await topic("create", name);
  const unknown =
    "takhin: UNKNOWN_TOPIC_OR_PARTITION: topic unknown: This server does not host this topic-partition.\n";
  const shown = await topic("describe", "a", "unknown", "b", "--json");
  assertEquals([shown.code, lines(shown.out).length, shown.err], [1, 2, unknown]);
  const deleted = await topic("delete", "a", "unknown", "b");
  assertEquals([deleted.code, deleted.out], [1, "Deleted topic a.\nDeleted topic b.\n"]);
  assertEquals(deleted.err.match(/unknown/g)?.length, 1, deleted.err);
  assertEquals(deleted.err.match(/UNKNOWN_TOPIC_OR_PARTITION/g)?.length, 1, deleted.err);
});

Deno.test("topic create: uses the singular for one partition", async () => {
  await using fixture = await withTopics();
  const { out } = await fixture.topic("create", "t", "-p", "1");
  assertEquals(out, "Created topic t with 1 partition.\n");
});

Deno.test("topic: --if-not-exists and --if-exists make the commands idempotent", async () => {
  await using fixture = await withTopics();
  const { topic } = fixture;
  for (const expected of ["Created topic", "exists"]) {
    const { code, out } = await topic("create", "t", "--if-not-exists");
    assertEquals(code, 0);
    assert(out.includes(expected), out);
  }
  for (const expected of ["Deleted topic t.\n", ""]) {
    const { code, out } = await topic("delete", "t", "--if-exists");
    assertEquals([code, out], [0, expected]);
  }
});

Deno.test("topic describe: shows what it cannot read as unknown, with the reason", async () => {
  await using fake = new FakeCluster({
    topics: { t: [{ start: 2, end: 5 }, { end: 9, leader: -1 }] },
  });
  fake.brokers[0]
    .on(DescribeLogDirs, () => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }))
    .on(
      DescribeConfigs,
      () => ({ results: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] }),
    );
  const { code, out, err } = await run("topic", "describe", "t", "-b", fake.address);
  assertEquals(code, 1);
  assertMatch(
    out,
    /size unknown\n {2}configs unknown\n.*\n.* 2 +5 +unknown\n +1 +none .*( +unknown){3}\n$/,
  );
  assertMatch(
    err,
    /offsets of t are unknown: LEADER_NOT_AVAILABLE\n.*sizes .*CLUSTER_AUTHORIZATION_FAILED/,
  );
  const json = JSON.parse((await run("topic", "describe", "t", "-b", fake.address, "--json")).out);
  assertEquals([json.configs, json.partitions[0].sizeBytes, json.partitions[1].endOffset], [
    null,
    null,
    null,
  ]);
});
