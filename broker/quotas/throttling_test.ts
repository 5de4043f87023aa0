/** A node with quotas, as its clients see it: over real connections, on the test's clock. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { encodeBytes } from "../../protocol/codec/codec.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { recordBytes } from "../fetch/fetch_partition.ts";
import { batchOfSize, NAMED_VERSION } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const TOPIC = "t";
/** The windows but the current one, in milliseconds: over so much time what was just done counts. */
const SPAN_MS = 10_000;

/** A node whose clock is the test's, with a topic, and quotas for one client id. */
class Throttling implements AsyncDisposable {
  private constructor(
    readonly clock: ManualClock,
    readonly node: TestBroker,
    readonly admin: WireClient,
  ) {}

  static async start(): Promise<Throttling> {
    const clock = new ManualClock();
    const node = await TestBroker.start({}, { clock });
    const admin = await node.connect("admin");
    await createTopic(admin, TOPIC);
    return new Throttling(clock, node, admin);
  }

  /** Sets quotas of the client id `loud`, null removes. */
  async limit(quotas: Record<string, number | null>): Promise<void> {
    const { entries } = await this.admin.request(AlterClientQuotas, 1, {
      entries: [{
        entity: [{ entityType: "client-id", entityName: "loud" }],
        ops: Object.entries(quotas).map(([key, value]) => ({
          key,
          value: value ?? 0,
          remove: value === null,
        })),
      }],
      validateOnly: false,
    });
    assertEquals(entries.map(({ errorCode }) => errorCode), [ErrorCode.NONE]);
  }

  /**
   * Asserts that a client is muted for so long: what it sends now is answered then. Others are
   * served meanwhile, and their answers show that the node has had time to look.
   */
  async assertMuted(client: WireClient, throttleMs: number): Promise<void> {
    let answered = false;
    const answer = client.request(Metadata, 12, { topics: [] }).then(() => answered = true);
    for (const ms of [throttleMs - 1, 1]) {
      for (let i = 0; i < 3; i++) await this.admin.request(Metadata, 12, { topics: [] });
      assert(!answered, `answered, though ${ms} ms are to come`);
      this.clock.advance(ms);
    }
    await answer;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.node[Symbol.asyncDispose]();
  }
}

function produceBody(bytes: number, acks: number) {
  const partitionData = [{ index: 0, records: batchOfSize(bytes) }];
  return { acks, timeoutMs: 1000, topicData: [{ name: TOPIC, partitionData }] };
}

/** A Produce of the client id `loud` with its header: key, version, correlation id, client id, tags. */
function requestBytes(body: ReturnType<typeof produceBody>): number {
  const headerBytes = 2 + 2 + 4 + (2 + "loud".length) + 1;
  return headerBytes + encodeBytes(Produce.request, NAMED_VERSION, body).length;
}

/** What a rate leads to where so much was done in one moment (`QuotaUtils.throttleTime`). */
function throttleMs(amount: number, perSecond: number): number {
  return Math.round((amount / (SPAN_MS / 1000) - perSecond) / perSecond * SPAN_MS);
}

Deno.test("throttling: who produces too much is answered at once, and muted for the time told", async () => {
  await using throttling = await Throttling.start();
  const client = await throttling.node.connect("loud");
  const body = produceBody(20_000, 1);
  assertEquals((await client.request(Produce, NAMED_VERSION, body)).throttleTimeMs, 0);
  await throttling.limit({ producer_byte_rate: 1000 });
  const answer = await client.request(Produce, NAMED_VERSION, body);
  const expected = throttleMs(requestBytes(body), 1000);
  assertEquals(answer.throttleTimeMs, expected);
  assertEquals(answer.responses[0].partitionResponses[0].baseOffset, 1, "it was written");
  await throttling.assertMuted(client, expected);
});

Deno.test("throttling: a Produce that is not answered mutes its connection, too", async () => {
  await using throttling = await Throttling.start();
  const client = await throttling.node.connect("loud");
  await throttling.limit({ producer_byte_rate: 1000 });
  const body = produceBody(20_000, 0);
  await client.send(Produce, NAMED_VERSION, body);
  const expected = throttleMs(requestBytes(body), 1000);
  let answered = false;
  const sent = await client.send(Metadata, 12, { topics: [] });
  const answer = client.receive(Metadata, 12).finally(() => answered = true);
  // It is muted once the records are there.
  const reader = await throttling.node.connect("quiet");
  await waitUntil(async () => {
    const { responses } = await fetchOnce(reader, 0);
    return recordBytes(responses[0].partitions[0]) > 0;
  }, "the records to be readable");
  throttling.clock.advance(expected - 1);
  await throttling.admin.request(Metadata, 12, { topics: [] });
  assert(!answered);
  throttling.clock.advance(1);
  assertEquals((await answer).correlationId, sent);
});

function fetchOnce(client: WireClient, offset: number, replicaId = -1) {
  return client.request(Fetch, NAMED_VERSION, {
    replicaId,
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1_000_000,
    sessionEpoch: -1,
    topics: [{
      topic: TOPIC,
      partitions: [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 6000 }],
    }],
  });
}

Deno.test("throttling: a fetch beyond the quota gets nothing, does not count, and goes on later", async () => {
  await using throttling = await Throttling.start();
  const { admin, clock } = throttling;
  for (let i = 0; i < 2; i++) await admin.request(Produce, NAMED_VERSION, produceBody(6000, 1));
  await throttling.limit({ consumer_byte_rate: 1000 });
  const client = await throttling.node.connect("loud");
  const first = await fetchOnce(client, 0);
  assertEquals([first.throttleTimeMs, recordBytes(first.responses[0].partitions[0])], [0, 6000]);
  const second = await fetchOnce(client, 1);
  assertEquals([second.errorCode, second.responses], [ErrorCode.NONE, []]);
  assert(second.throttleTimeMs > 2000, "12,000 bytes in 10 s, and what is around them");
  await throttling.assertMuted(client, second.throttleTimeMs);
  const again = await fetchOnce(client, 1);
  assertEquals(again.responses, [], "the first answer is still within the windows");
  clock.advance(SPAN_MS + 1000);
  const later = await fetchOnce(client, 1);
  assertEquals([later.throttleTimeMs, recordBytes(later.responses[0].partitions[0])], [0, 6000]);
});

Deno.test("throttling: a session goes on after an answer that was withheld", async () => {
  await using throttling = await Throttling.start();
  const { admin, clock } = throttling;
  const client = await throttling.node.connect("loud");
  const fetch = (sessionId: number, sessionEpoch: number, offset: number | null) =>
    client.request(Fetch, NAMED_VERSION, {
      replicaId: -1,
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1_000_000,
      sessionId,
      sessionEpoch,
      topics: offset === null ? [] : [{
        topic: TOPIC,
        partitions: [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1_000_000 }],
      }],
    });
  const { sessionId } = await fetch(0, 0, 0);
  assert(sessionId > 0);
  await admin.request(Produce, NAMED_VERSION, produceBody(5000, 1));
  await throttling.limit({ consumer_byte_rate: 100 });
  const withheld = await fetch(sessionId, 1, null);
  assert(withheld.throttleTimeMs > 0);
  assertEquals([withheld.errorCode, withheld.sessionId, withheld.responses], [0, sessionId, []]);
  clock.advance(withheld.throttleTimeMs);
  await throttling.limit({ consumer_byte_rate: null });
  const told = await fetch(sessionId, 2, null);
  assertEquals([told.errorCode, told.throttleTimeMs], [ErrorCode.NONE, 0]);
  assertEquals(recordBytes(told.responses[0].partitions[0]), 5000);
});

Deno.test("throttling: a follower is exempt, whatever its client id", async () => {
  await using throttling = await Throttling.start();
  await throttling.limit({ consumer_byte_rate: 1, request_percentage: 1e-9 });
  const follower = await throttling.node.connect("loud");
  for (let i = 0; i < 3; i++) assertEquals((await fetchOnce(follower, 0, 2)).throttleTimeMs, 0);
  const consumer = await throttling.node.connect("loud");
  assert((await fetchOnce(consumer, 0)).throttleTimeMs > 0);
});

Deno.test("throttling: two connections of one client id share its rate, others are not concerned", async () => {
  await using throttling = await Throttling.start();
  await throttling.limit({ producer_byte_rate: 1000 });
  const throttleOf = async (clientId: string) => {
    const client = await throttling.node.connect(clientId);
    return (await client.request(Produce, NAMED_VERSION, produceBody(6000, 1))).throttleTimeMs;
  };
  assertEquals(await throttleOf("loud"), 0);
  assert(await throttleOf("loud") > 0);
  assertEquals([await throttleOf("quiet"), await throttleOf("quiet")], [0, 0]);
});

const topicOf = (name: string, numPartitions: number) => ({
  topics: [{ name, numPartitions, replicationFactor: 1 }],
  timeoutMs: 1000,
});

Deno.test("throttling: a client that knows it is refused changes while its bucket is overdrawn (KIP-599)", async () => {
  await using throttling = await Throttling.start();
  // Eleven windows of one change a second fit into the bucket.
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  const made = await client.request(CreateTopics, 7, topicOf("a", 14));
  assertEquals([made.topics[0].errorCode, made.throttleTimeMs], [ErrorCode.NONE, 0]);
  const { THROTTLING_QUOTA_EXCEEDED, NONE } = ErrorCode;
  const refused = await client.request(CreateTopics, 7, topicOf("b", 1));
  assertEquals([refused.topics[0].errorCode, refused.throttleTimeMs], [
    THROTTLING_QUOTA_EXCEEDED,
    3000,
  ]);
  await throttling.assertMuted(client, 3000);
  const more = await client.request(CreatePartitions, 3, {
    topics: [{ name: "a", count: 16, assignments: null }],
    timeoutMs: 1000,
  });
  assertEquals([more.results[0].errorCode, more.throttleTimeMs], [NONE, 0]);
  const kept = await client.request(DeleteTopics, 6, { topics: [{ name: "a" }], timeoutMs: 1000 });
  assertEquals([kept.responses[0].errorCode, kept.throttleTimeMs], [
    THROTTLING_QUOTA_EXCEEDED,
    2000,
  ]);
  throttling.clock.advance(2000);
  const gone = await client.request(DeleteTopics, 6, { topics: [{ name: "a" }], timeoutMs: 1000 });
  assertEquals([gone.responses[0].errorCode, gone.throttleTimeMs], [NONE, 0]);
});

Deno.test("throttling: a client that does not know it has its changes made, and waits", async () => {
  await using throttling = await Throttling.start();
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  const made = await client.request(CreateTopics, 5, topicOf("a", 14));
  assertEquals([made.topics[0].errorCode, made.throttleTimeMs], [ErrorCode.NONE, 3000]);
  throttling.clock.advance(3000);
  const more = await client.request(CreatePartitions, 2, {
    topics: [{ name: "a", count: 15, assignments: null }],
    timeoutMs: 1000,
  });
  assertEquals([more.results[0].errorCode, more.throttleTimeMs], [ErrorCode.NONE, 1000]);
  throttling.clock.advance(1000);
  const gone = await client.request(DeleteTopics, 4, { topicNames: ["a"], timeoutMs: 1000 });
  assertEquals([gone.responses[0].errorCode, gone.throttleTimeMs], [ErrorCode.NONE, 15_000]);
});

Deno.test("throttling: a topic does not come into being by itself for who may make none", async () => {
  await using throttling = await Throttling.start();
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  await client.request(CreateTopics, 7, topicOf("a", 14));
  const topics = [{ name: "wanted" }];
  const asked = await client.request(Metadata, 12, { topics, allowAutoTopicCreation: true });
  assertEquals(asked.throttleTimeMs, 0);
  assertEquals(asked.topics[0].errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const { topics: [still] } = await throttling.admin.request(Metadata, 12, { topics });
  assertEquals(still.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
});

Deno.test("throttling: without quotas nothing of it is told", async () => {
  await using throttling = await Throttling.start();
  const client = await throttling.node.connect("loud");
  await throttling.limit({ producer_byte_rate: 1 });
  await throttling.limit({ producer_byte_rate: null });
  const answer = await client.request(Produce, NAMED_VERSION, produceBody(20_000, 1));
  assertEquals(answer.throttleTimeMs, 0);
  await client.request(Metadata, 12, { topics: [] });
});
