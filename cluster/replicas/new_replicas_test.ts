import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { STEP_MS_MAX } from "../../lib/async/pacer.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { change, partition, removal, TestReplicas, topic } from "../testing/test_replicas.ts";

const config = (key: string, value: string | null) =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.TOPIC,
    resourceName: "t",
    name: key,
    value,
  });

const MANY = Array.from({ length: 50 }, (_, i) => i);

/** A node on whose disk a new folder takes a millisecond. */
function slowNode(): TestReplicas {
  const node = new TestReplicas().start();
  node.files.failure = (operation) => {
    if (operation === "make") node.logs.clock.advance(1);
    return null;
  };
  return node;
}

Deno.test("replicas: many new logs are made in steps as short as the clock says, one at once that is asked for", async () => {
  const node = slowNode();
  node.commit(topic("t"), ...MANY.map((i) => partition(i)));
  const made = node.folders().length;
  assert(made <= 3 * STEP_MS_MAX, `${made} folders`);
  node.replicas.require("t", 49).append(textBatch(["a"]), "client", 1);
  assertEquals([node.folders().length, node.count("t", 49)], [made + 1, 1]);
  await node.endTurn();
  assert(node.folders().length <= made + 1 + 3 * STEP_MS_MAX);
  await node.until(() => node.folders().length === MANY.length);
  assertEquals(MANY.map((i) => node.count("t", i)), MANY.map((i) => i === 49 ? 1 : 0));
});

Deno.test("replicas: the logs of many deleted partitions go in steps, one at once whose name comes again", async () => {
  const node = new TestReplicas().start(topic("t"), ...MANY.map((i) => partition(i)));
  node.append("t", "old");
  node.files.failure = (operation) => {
    if (operation === "rename") node.logs.clock.advance(1);
    return null;
  };
  const kept = () => node.folders().filter((name) => /^t-\d+$/.test(name));
  node.commit(removal());
  assertEquals(MANY.map((i) => node.errorOf("t", i)), MANY.map(() => "UNKNOWN_TOPIC_OR_PARTITION"));
  assert(kept().length >= MANY.length - 3 * STEP_MS_MAX, `${kept()}`);
  node.commit(topic("t", 2), partition(49, 2));
  assertEquals(node.count("t", 49), 0);
  await node.until(() => kept().length === 1);
  assertEquals(kept(), ["t-49"]);
});

Deno.test("replicas: new ones follow what is decided before their logs are made", async () => {
  const node = slowNode();
  node.commit(topic("t"), topic("u", 2), ...MANY.flatMap((i) => [partition(i), partition(i, 2)]));
  node.commit(removal(2), config("retention.ms", "42"), change({ partitionId: 7, replicas: [2] }));
  await node.until(() =>
    node.folders().filter((name) => /^t-\d+$/.test(name)).length === MANY.length - 1
  );
  for (let turn = 0; turn < MANY.length; turn++) await node.endTurn();
  assertEquals(node.folders().filter((name) => /^u-\d+$/.test(name)), []);
  assertEquals(node.errorOf("t", 7), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(node.replicas.require("t", 8).log.config.retentionMs, 42);
});

Deno.test("replicas: a node that stops makes no more logs, the next start does", async () => {
  const node = slowNode();
  node.commit(topic("t"), ...MANY.map((i) => partition(i)));
  const made = node.folders();
  node.replicas.stop();
  await node.endTurn();
  assertEquals(node.folders(), made);
  const next = node.crashed().start(...node.committed);
  assertEquals(next.folders().length, MANY.length);
});

Deno.test("replicas: metadata that arrives during shutdown creates and deletes no log", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  node.replicas.close();
  node.commit(removal(), topic("u", 2), partition(0, 2));
  assertEquals(node.folders(), ["t-0"]);
});
