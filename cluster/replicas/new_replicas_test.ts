import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { STEP_MS_MAX } from "../../lib/async/scheduler.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { errorOf, move } from "../testing/test_moves.ts";
import { change, partition, removal, TestReplicas, topic } from "../testing/test_replicas.ts";

const config = (key: string, value: string | null) =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.TOPIC,
    resourceName: "t",
    name: key,
    value,
  });

const MANY = Array.from({ length: 50 }, (_, i) => i);

/** Returns a node on which creating a directory takes 1 ms. */
function slowNode(paths?: string[]): TestReplicas {
  const node = new TestReplicas(undefined, paths).start();
  node.files.failure = (operation) => {
    if (operation === "mkdir") node.logs.clock.advance(1);
    return null;
  };
  return node;
}

Deno.test("replicas: logs are created incrementally, and immediately if they are requested", async () => {
  const node = slowNode();
  node.commit(topic("t"), ...MANY.map((i) => partition(i)));
  const created = node.partitionDirs().length;
  assert(created <= 3 * STEP_MS_MAX, `${created} directories`);
  assertEquals([0, 49, 50].map((i) => node.replicas.isPending("t", i)), [false, true, false]);
  assertEquals(node.replicas.countReplicas(), { all: MANY.length, offline: 0 });
  node.replicas.require("t", 49).append(textBatch(["a"]), "client", 1);
  assertEquals([node.partitionDirs().length, node.count("t", 49)], [created + 1, 1]);
  await node.runIteration();
  assert(node.partitionDirs().length <= created + 1 + 3 * STEP_MS_MAX);
  await node.until(() => node.partitionDirs().length === MANY.length);
  assertEquals(MANY.map((i) => node.count("t", i)), MANY.map((i) => i === 49 ? 1 : 0));
});

Deno.test("replicas: logs are deleted incrementally, and immediately if their name is reused", async () => {
  const node = new TestReplicas().start(topic("t"), ...MANY.map((i) => partition(i)));
  node.append("t", "old");
  node.files.failure = (operation) => {
    if (operation === "rename") node.logs.clock.advance(1);
    return null;
  };
  const remaining = () => node.partitionDirs().filter((name) => /^t-\d+$/.test(name));
  node.commit(removal());
  assertEquals(MANY.map((i) => node.errorOf("t", i)), MANY.map(() => "UNKNOWN_TOPIC_OR_PARTITION"));
  assert(remaining().length >= MANY.length - 3 * STEP_MS_MAX, `${remaining()}`);
  node.commit(topic("t", 2), partition(49, 2));
  assertEquals(node.count("t", 49), 0);
  await node.until(() => remaining().length === 1);
  assertEquals(remaining(), ["t-49"]);
});

Deno.test("replicas: metadata changes apply to replicas whose logs are not created yet", async () => {
  const node = slowNode();
  node.commit(topic("t"), topic("u", 2), ...MANY.flatMap((i) => [partition(i), partition(i, 2)]));
  node.commit(removal(2), config("retention.ms", "42"), change({ partitionId: 7, replicas: [2] }));
  await node.until(() =>
    node.partitionDirs().filter((name) => /^t-\d+$/.test(name)).length === MANY.length - 1
  );
  for (let iteration = 0; iteration < MANY.length; iteration++) await node.runIteration();
  assertEquals(node.partitionDirs().filter((name) => /^u-\d+$/.test(name)), []);
  assertEquals(node.errorOf("t", 7), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(node.replicas.require("t", 8).log.config.retentionMs, 42);
});

Deno.test("replicas: logs still queued at shutdown are created at the next startup", async () => {
  const node = slowNode();
  node.commit(topic("t"), ...MANY.map((i) => partition(i)));
  const created = node.partitionDirs();
  node.replicas.stop();
  await node.runIteration();
  assertEquals(node.partitionDirs(), created);
  const next = node.crashed().start(...node.committed);
  assertEquals(next.partitionDirs().length, MANY.length);
});

Deno.test("replicas: metadata that arrives during shutdown creates and deletes no log", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  node.replicas.close();
  node.commit(removal(), topic("u", 2), partition(0, 2));
  assertEquals(node.partitionDirs(), ["t-0"]);
});

Deno.test("replicas: a graceful shutdown completes the queued deletions", () => {
  const node = new TestReplicas().start(topic("t"), ...MANY.slice(0, 8).map((i) => partition(i)));
  node.files.failure = () => {
    node.logs.clock.jump(STEP_MS_MAX);
    return null;
  };
  const isDeleted = () => node.partitionDirs().every((name) => name.endsWith("-delete"));
  node.commit(removal());
  assertEquals(isDeleted(), false);
  node.replicas.close();
  assertEquals(isDeleted(), true);
});

Deno.test("replicas: a log that does not exist yet is created in the requested directory", () => {
  const node = slowNode(["/data", "/other"]);
  assertEquals(errorOf(() => move(node, "/other", 0)), "UNKNOWN_TOPIC_OR_PARTITION");
  node.commit(topic("t"), ...MANY.map((i) => partition(i)));
  move(node, "/other", 49);
  assertEquals(node.partitionDirs("/other"), ["t-0", "t-49"]);
});

Deno.test("replicas: a log that did not fit on its disk is created later, if it is still needed", () => {
  const cases: [(node: TestReplicas) => void, replicas: number, offline: number][] = [
    [() => {}, 1, 0],
    [(node) => node.commit(removal()), 0, 0],
    [(node) => node.replicas.stop(), 1, 1],
  ];
  for (const [meanwhile, all, offline] of cases) {
    const node = new TestReplicas().start();
    node.logs.failOn("mkdir", "t-0", "ENOSPC");
    node.commit(topic("t"), partition(0));
    assertEquals(node.errorOf("t"), "KAFKA_STORAGE_ERROR");
    node.files.failure = () => null;
    meanwhile(node);
    node.replicas.retryNewLogs();
    assertEquals(node.replicas.countReplicas(), { all, offline });
    assertEquals(node.partitionDirs().length, all - offline);
  }
});
