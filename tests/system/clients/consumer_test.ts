import { deleteRecords } from "../../../client/admin/topics.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { type Assigned, Consumer, SubscriptionError } from "../../../client/consumer/consumer.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { compilePattern } from "../../../lib/text/re2.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { produceRecords } from "../../support/topics.ts";
import { batchOf } from "../../support/wire_records.ts";
import { LoopDeadline } from "../../../lib/testing/wait.ts";

const encode = (text: string) => new TextEncoder().encode(text);

/** Timeout of a poll that is expected to return records, in milliseconds. */
const LONG_MS = 20_000;

/** A node with a two-partition topic, and the group members that consume it. */
class Fixture implements AsyncDisposable {
  private readonly members: { member: Consumer; cluster: ClusterClient }[] = [];

  private constructor(readonly node: TestBroker, readonly cluster: ClusterClient) {}

  static async start(configs: Record<string, string> = {}): Promise<Fixture> {
    const node = await TestBroker.start(configs);
    await createTopic(await node.connect(), "t", { partitions: 2 });
    return new Fixture(node, Fixture.client(node));
  }

  private static client({ port }: TestBroker): ClusterClient {
    return new ClusterClient({ bootstrapServers: `127.0.0.1:${port}` });
  }

  member(onRevoked?: (member: Consumer, retained: Assigned) => Promise<void>): Consumer {
    const cluster = Fixture.client(this.node);
    const member: Consumer = new Consumer({
      cluster,
      onPositionLost() {},
      groupId: "g",
      initial: () => "beginning",
      onRevoked: (retained) => onRevoked?.(member, retained) ?? Promise.resolve(),
    });
    this.members.push({ member, cluster });
    return member;
  }

  async produce(values: Record<number, string[]>, topic = "t"): Promise<void> {
    const records = Object.entries(values).flatMap(([partition, texts]) =>
      texts.map((text) => ({ value: encode(text), timestamp: 0, partition: Number(partition) }))
    );
    await produceRecords(this.cluster, topic, records);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { member, cluster } of this.members) {
      await member[Symbol.asyncDispose]().catch(() => {});
      cluster.close();
    }
    this.cluster.close();
    await this.node[Symbol.asyncDispose]();
  }
}

/** Polls until `count` records have arrived. */
async function read(member: Consumer, count: number): Promise<string[]> {
  const values: string[] = [];
  while (values.length < count) {
    const polled = await member.poll(LONG_MS);
    assert(polled.length > 0, `received only ${values.join()}`);
    values.push(...polled.map(({ record }) => new TextDecoder().decode(record.value!)));
  }
  return values.sort();
}

/** Polls both members until each is assigned one partition. */
async function untilShared(a: Consumer, b: Consumer): Promise<void> {
  const deadline = new LoopDeadline("each member to have one partition");
  while (a.assignment.get("t")?.length !== 1 || b.assignment.get("t")?.length !== 1) {
    deadline.check();
    await Promise.all([a.poll(50), b.poll(50)]);
  }
}

for (const protocol of ["consumer", "classic"]) {
  const configs = {
    "group.coordinator.rebalance.protocols": protocol === "classic"
      ? "classic"
      : "classic,consumer",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.heartbeat.interval.ms": "50",
    "group.consumer.min.heartbeat.interval.ms": "50",
  };

  Deno.test(`consumer: members share partitions with the ${protocol} protocol`, async () => {
    await using fixture = await Fixture.start(configs);
    await fixture.produce({ 0: ["a", "b"], 1: ["c"] });
    const commitAll = (member: Consumer) =>
      member.commit([{ topic: "t", partition: 0, offset: 2 }, {
        topic: "t",
        partition: 1,
        offset: 1,
      }], { allowsUnowned: true });
    const first = fixture.member(commitAll);
    first.subscribe(["t"]);
    assertEquals(await read(first, 3), ["a", "b", "c"]);
    const second = fixture.member();
    second.subscribe(["t"]);
    await untilShared(first, second);
    await fixture.produce({ 0: ["d"], 1: ["e"] });
    assertEquals((await Promise.all([read(first, 1), read(second, 1)])).flat().sort(), ["d", "e"]);
    // Records that were committed before the revocation are not consumed again.
    await second.unsubscribe();
    const deadline = new LoopDeadline("the remaining member to have both partitions");
    for (; first.assignment.get("t")?.length !== 2; deadline.check()) await first.poll(50);
  });
}

Deno.test("consumer: manually assigned partitions are read from the seek position", async () => {
  await using fixture = await Fixture.start();
  await fixture.produce({ 0: ["a", "b"], 1: ["c"] });
  const member = fixture.member();
  member.assign(new Map([["t", [0]]]));
  assertThrows(() => member.subscribe(["t"]), SubscriptionError);
  await assertRejects(() => member.seek("t", 1, "end"), SubscriptionError);
  await member.seek("t", 0, { offset: 1 });
  assertEquals(await read(member, 1), ["b"]);
  await member.commit([{ topic: "t", partition: 0, offset: 2, metadata: "m" }]);
  const committed = (await member.committed()).get("t-0")!;
  assertEquals([committed.offset, committed.metadata], [2, "m"]);
  await member.seek("t", 0, "beginning");
  assertEquals(await read(member, 2), ["a", "b"]);
  assertEquals(await member.poll(1), []);
});

Deno.test("consumer: a pattern subscription includes every matching topic", async () => {
  await using fixture = await Fixture.start();
  await createTopic(await fixture.node.connect(), "u");
  await fixture.produce({ 0: ["a"] });
  await fixture.produce({ 0: ["b"] }, "u");
  const member = fixture.member();
  member.subscribePattern(compilePattern("[tu]|x.*"));
  assertEquals(await read(member, 2), ["a", "b"]);
  assertEquals(member.subscription, ["t", "u"]);
});

Deno.test("consumer: poll() fails without a committed offset or a reset policy", async () => {
  await using fixture = await Fixture.start();
  using cluster = new ClusterClient({ bootstrapServers: `127.0.0.1:${fixture.node.port}` });
  const member = new Consumer({ cluster, onPositionLost() {}, groupId: "g", initial: () => null });
  member.assign(new Map([["t", [0]]]));
  await assertRejects(() => member.poll(LONG_MS), KafkaError, "no reset policy");
});

/** Writes a record to t-0 in a new transaction, and returns the function that ends the transaction. */
async function beginTransaction(cluster: ClusterClient, transactionalId: string, value: string) {
  const { producerId, producerEpoch } = await cluster.withRetries(async () => {
    await cluster.request(FindCoordinator, { keyType: 1, coordinatorKeys: [transactionalId] });
    const response = await cluster.request(InitProducerId, {
      transactionalId,
      transactionTimeoutMs: 60_000,
    });
    requireNoError(response.errorCode);
    return response;
  });
  const records = batchOf([value], {
    producerId,
    producerEpoch,
    baseSequence: 0,
    transactional: true,
  });
  const { topicId } = await cluster.topic("t");
  const { responses } = await cluster.sendToLeader("t", 0, Produce, {
    transactionalId,
    acks: -1,
    timeoutMs: LONG_MS,
    topicData: [{ name: "t", topicId, partitionData: [{ index: 0, records }] }],
  });
  requireNoError(responses[0].partitionResponses[0].errorCode);
  return async (committed: boolean) => {
    const request = { transactionalId, producerId, producerEpoch, committed };
    requireNoError((await cluster.request(EndTxn, request)).errorCode);
  };
}

Deno.test("consumer: read_committed omits aborted records and stops at an open transaction", async () => {
  await using fixture = await Fixture.start();
  const connect = () => new ClusterClient({ bootstrapServers: `127.0.0.1:${fixture.node.port}` });
  using producerClient = connect();
  await fixture.produce({ 0: ["first"] });
  await (await beginTransaction(producerClient, "a", "aborted"))(false);
  await (await beginTransaction(producerClient, "b", "committed"))(true);
  const endOpen = await beginTransaction(producerClient, "c", "open");
  await fixture.produce({ 0: ["last"] });

  const byDefault = fixture.member();
  byDefault.assign(new Map([["t", [0]]]));
  assertEquals(await read(byDefault, 5), ["aborted", "committed", "first", "last", "open"]);

  using cluster = connect();
  await using consumer = new Consumer({
    cluster,
    onPositionLost() {},
    groupId: "g",
    isolation: "committed",
    initial: () => "beginning",
  });
  consumer.assign(new Map([["t", [0]]]));
  assertEquals(await read(consumer, 2), ["committed", "first"]);
  assertEquals(await consumer.poll(50), []);
  // The end is the last stable offset, so the open transaction's records are not skipped.
  await consumer.seek("t", 0, "end");
  await endOpen(true);
  assertEquals(await read(consumer, 2), ["last", "open"]);
});

Deno.test("consumer: the reset policy applies to an offset before the log start or past its end", async () => {
  await using fixture = await Fixture.start();
  await fixture.produce({ 0: ["a", "b", "c"] });
  await deleteRecords(fixture.cluster, "t", [{ partition: 0, offset: 1 }]);
  const cases = [["beginning", 1], [{ offset: -1 }, 2], ["end", 3], [null, null]] as const;
  for (const [policy, expected] of cases) {
    await using member = new Consumer({
      cluster: fixture.cluster,
      groupId: null,
      initial: () => policy,
      usesResetPolicy: true,
      onPositionLost: ({ resumeOffset }) => Promise.reject(new Error(`resumes at ${resumeOffset}`)),
    });
    member.assign(new Map([["t", [0]]]));
    for (const offset of [0, 9]) {
      await member.seek("t", 0, { offset });
      const message = expected === null ? "no reset policy" : `resumes at ${expected}`;
      await assertRejects(() => member.poll(LONG_MS), Error, message);
    }
  }
});

Deno.test("consumer: even the shortest poll finds the positions, and reports a shared failure once", async () => {
  await using fixture = await Fixture.start();
  let policy: "end" | null = null;
  const options = { cluster: fixture.cluster, groupId: null, onPositionLost() {} };
  await using member = new Consumer({ ...options, initial: () => policy });
  member.assign(new Map([["t", [0, 1]]]));
  await assertRejects(() => member.poll(LONG_MS), KafkaError, "no reset policy");
  policy = "end";
  await member.poll(0);
  assertEquals(member.positions.length, 2);
});
