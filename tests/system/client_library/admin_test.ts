import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { CONCURRENT_CALLS_MAX } from "../../../sdk/client/admin/runner.ts";
import { Admin, ClientError, Consumer, Producer } from "../../../sdk/client/mod.ts";
import { KafkaProxy } from "../../support/kafka_proxy.ts";
import { SECURED } from "../../support/secured_broker.ts";
import { TestBroker } from "../../support/test_broker.ts";

const at = ({ port }: { port: number }) => ({ bootstrapServers: `127.0.0.1:${port}` });

async function failureOf(call: Promise<unknown>): Promise<string> {
  const { code, outcome, retriable } = await assertRejects(() => call, ClientError);
  return `${code} ${outcome}${retriable ? " retriable" : ""}`;
}

Deno.test("Admin manages topics and configs, and sees its own changes", async () => {
  await using node = await TestBroker.start();
  await using admin = new Admin(at(node));
  const creations = Array.from({ length: 20 }, () => admin.createTopic("a", { partitions: 2 }));
  assertEquals((await Promise.all(creations)).filter(Boolean), [true]);
  await admin.createPartitions("a", 3);
  await admin.createPartitions("a", 3);
  assertEquals(await failureOf(admin.createPartitions("a", 2)), "INVALID_PARTITIONS failed");
  const id = node.broker.nodeId;
  assertEquals((await admin.describeTopic("a")).partitions.at(-1), {
    partition: 2,
    leader: id,
    replicas: [id],
    isr: [id],
    startOffset: 0,
    endOffset: 0,
  });
  const cases = [
    [{ topic: "a" }, "retention.ms"],
    [{ group: "g" }, "consumer.session.timeout.ms"],
    [{ broker: id }, "log.retention.ms"],
    [{ broker: "default" }, "log.retention.ms"],
  ] as const;
  for (const [resource, key] of cases) {
    const before = (await admin.describeConfigs(resource))[key];
    await admin.alterConfigs(resource, { [key]: 50_000 });
    assertEquals((await admin.describeConfigs(resource))[key], "50000");
    await admin.alterConfigs(resource, { [key]: null });
    assertEquals((await admin.describeConfigs(resource))[key], before);
  }
  assertEquals(
    await failureOf(admin.alterConfigs({ topic: "a" }, { x: 1 })),
    "INVALID_CONFIG failed",
  );
  assertEquals(await admin.listTopics(), ["a"]);
  assertEquals([await admin.deleteTopic("a"), await admin.deleteTopic("a")], [true, false]);
  const failures = await Promise.all([
    admin.describeTopic("a"),
    admin.createPartitions("a", 4),
    admin.listOffsets("a", "latest"),
    admin.describeConfigs({ topic: "a" }),
    admin.alterConfigs({ topic: "a" }, { "retention.ms": 1 }),
    admin.alterGroupOffsets("g", [{ topic: "a", partition: 0, offset: 0 }]),
  ].map(failureOf));
  assertEquals(new Set(failures), new Set(["UNKNOWN_TOPIC_OR_PARTITION failed"]));
});

Deno.test("Admin reports lag, and changes only a group without members", async () => {
  await using node = await TestBroker.start({ "offsets.topic.num.partitions": "1" });
  await using admin = new Admin(at(node));
  await using producer = new Producer(at(node));
  await admin.createTopic("a", { partitions: 2, configs: { "retention.ms": -1 } });
  await producer.send(
    "a",
    [10, 20, 30].map((timestamp) => ({ value: "", partition: 0, timestamp })),
  );
  const firstAt = async (ms: number) => (await admin.listOffsets("a", new Date(ms)))[0];
  assertEquals((await Promise.all([-1, 15, 31].map(firstAt))).map(({ offset }) => offset), [
    0,
    1,
    3,
  ]);
  await admin.alterGroupOffsets("g", [await firstAt(15)]);
  const partial = [await firstAt(0), { topic: "a", partition: 2, offset: 0 }];
  assertEquals(
    await failureOf(admin.alterGroupOffsets("g", partial)),
    "UNKNOWN_TOPIC_OR_PARTITION failed",
  );
  assertEquals(await admin.groupOffsets("g"), [
    { topic: "a", partition: 0, offset: 1, endOffset: 3, lag: 2 },
    { topic: "a", partition: 1, offset: null, endOffset: 0, lag: null },
  ]);
  for (const [offset, lag] of [[3, 0], [4, null]] as const) {
    await admin.alterGroupOffsets("end", [{ topic: "a", partition: 0, offset }]);
    assertEquals((await admin.groupOffsets("end"))[0].lag, lag);
  }
  await admin.deleteGroup("end");
  for await (const record of new Consumer({ ...at(node), topics: ["a"], group: "g" })) {
    const { type, members: [{ host, assignment }] } = await admin.describeGroup("g");
    assertEquals([record.offset, type, host, assignment.length], [1, "consumer", "127.0.0.1", 2]);
    assertEquals(await failureOf(admin.alterGroupOffsets("g", [record])), "NON_EMPTY_GROUP failed");
    assertEquals(await failureOf(admin.deleteGroup("g")), "NON_EMPTY_GROUP failed");
    break;
  }
  assertEquals([await admin.listGroups(), await admin.listTopics()], [["g"], ["a"]]);
  assertEquals([await admin.deleteGroup("g"), await admin.deleteGroup("g")], [true, false]);
  assertEquals(await failureOf(admin.describeGroup("g")), "GROUP_ID_NOT_FOUND failed");
});

Deno.test("Admin does not repeat a change whose response was lost", async () => {
  await using node = await TestBroker.start();
  await using proxy = new KafkaProxy(node.port);
  await using direct = new Admin(at(node));
  await using admin = new Admin(at(proxy));
  void proxy.once("", CreateTopics, (send) => send().then(() => "disconnect" as const));
  assert(await admin.createTopic("a"));
  void proxy.once("", DeleteTopics, async () => {
    await direct.deleteTopic("a");
    await direct.createTopic("a");
    return "disconnect" as const;
  });
  assert(await admin.deleteTopic("a"));
  assertEquals(await admin.listTopics(), ["a"]);
});

Deno.test("an aborted admin call has failed only if it sent no change, and stops no other call", async () => {
  await using node = await TestBroker.start();
  await using proxy = new KafkaProxy(node.port);
  await using admin = new Admin(at(proxy));
  const hold = proxy.hold("", CreateTopics);
  const controller = new AbortController();
  const create = (name: string) =>
    failureOf(admin.createTopic(name, { signal: controller.signal }));
  const sent = create("sent");
  await hold.reached;
  const others = Array.from({ length: CONCURRENT_CALLS_MAX }, (_, i) => admin.createTopic(`t${i}`));
  const queued = create("queued");
  controller.abort();
  assertEquals([await sent, await queued], ["ABORTED unknown", "ABORTED failed"]);
  hold.release();
  assert((await Promise.all(others)).every(Boolean));
  assert(!(await admin.listTopics()).includes("queued"));
});

Deno.test("Admin does not retry an incorrect password or a denial", async () => {
  await using node = await TestBroker.start(SECURED);
  for (
    const [password, code] of [["x", "SASL_AUTHENTICATION"], ["bob-secret", "TOPIC_AUTHORIZATION"]]
  ) {
    await using admin = new Admin({
      ...at(node),
      sasl: { mechanism: "PLAIN", username: "bob", password },
    });
    assertEquals(await failureOf(admin.createTopic("a")), `${code}_FAILED failed`);
  }
});
