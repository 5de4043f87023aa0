/** Tests quotas from a client's perspective, with real connections and a manual clock. */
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
/**
 * The length of all quota windows except the current one, in milliseconds. A burst is averaged over
 * this time.
 */
const SPAN_MS = 10_000;

/** A node with a manual clock, a topic, and quotas for one client ID. */
class ThrottlingFixture implements AsyncDisposable {
  private constructor(
    readonly clock: ManualClock,
    readonly node: TestBroker,
    readonly admin: WireClient,
  ) {}

  static async start(): Promise<ThrottlingFixture> {
    const clock = new ManualClock();
    const node = await TestBroker.start({}, { clock });
    const admin = await node.connect("admin");
    await createTopic(admin, TOPIC);
    return new ThrottlingFixture(clock, node, admin);
  }

  /** Sets the quotas of the client ID `loud`. A null value removes the quota. */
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
   * Asserts that a request sent now gets its response after exactly `throttleMs`. Requests from
   * another client in between prove that the node had the chance to respond earlier.
   */
  async assertMuted(client: WireClient, throttleMs: number): Promise<void> {
    let hasResponse = false;
    const response = client.request(Metadata, 12, { topics: [] }).then(() => hasResponse = true);
    for (const ms of [throttleMs - 1, 1]) {
      for (let i = 0; i < 3; i++) await this.admin.request(Metadata, 12, { topics: [] });
      assert(!hasResponse, `responded ${ms} ms too early`);
      this.clock.advance(ms);
    }
    await response;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.node[Symbol.asyncDispose]();
  }
}

function produceBody(bytes: number, acks: number) {
  const partitionData = [{ index: 0, records: batchOfSize(bytes) }];
  return { acks, timeoutMs: 1000, topicData: [{ name: TOPIC, partitionData }] };
}

/**
 * The size of a Produce request from `loud`, including its header: key, version, correlation ID,
 * client ID, tags.
 */
function requestBytes(body: ReturnType<typeof produceBody>): number {
  const headerBytes = 2 + 2 + 4 + (2 + "loud".length) + 1;
  return headerBytes + encodeBytes(Produce.request, NAMED_VERSION, body).length;
}

/** The throttle time for a burst of `amount` (`QuotaUtils.throttleTime`). */
function throttleMs(amount: number, perSecond: number): number {
  return Math.round((amount / (SPAN_MS / 1000) - perSecond) / perSecond * SPAN_MS);
}

Deno.test("throttling: a producer over its quota gets an immediate response, and is muted for the throttle time", async () => {
  await using throttling = await ThrottlingFixture.start();
  const client = await throttling.node.connect("loud");
  const body = produceBody(20_000, 1);
  assertEquals((await client.request(Produce, NAMED_VERSION, body)).throttleTimeMs, 0);
  await throttling.limit({ producer_byte_rate: 1000 });
  const response = await client.request(Produce, NAMED_VERSION, body);
  const expected = throttleMs(requestBytes(body), 1000);
  assertEquals(response.throttleTimeMs, expected);
  assertEquals(response.responses[0].partitionResponses[0].baseOffset, 1, "the batch was appended");
  await throttling.assertMuted(client, expected);
});

Deno.test("throttling: a Produce with acks=0 also mutes its connection", async () => {
  await using throttling = await ThrottlingFixture.start();
  const client = await throttling.node.connect("loud");
  await throttling.limit({ producer_byte_rate: 1000 });
  const body = produceBody(20_000, 0);
  await client.send(Produce, NAMED_VERSION, body);
  const expected = throttleMs(requestBytes(body), 1000);
  let hasResponse = false;
  const sent = await client.send(Metadata, 12, { topics: [] });
  const response = client.receive(Metadata, 12).finally(() => hasResponse = true);
  // The connection is muted by the time the records are readable.
  const consumer = await throttling.node.connect("quiet");
  await waitUntil(async () => {
    const { responses } = await fetchOnce(consumer, 0);
    return recordBytes(responses[0].partitions[0]) > 0;
  }, "the records to be readable");
  throttling.clock.advance(expected - 1);
  await throttling.admin.request(Metadata, 12, { topics: [] });
  assert(!hasResponse);
  throttling.clock.advance(1);
  assertEquals((await response).correlationId, sent);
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

Deno.test("throttling: a fetch over the quota is empty, is not recorded, and succeeds later", async () => {
  await using throttling = await ThrottlingFixture.start();
  const { admin, clock } = throttling;
  for (let i = 0; i < 2; i++) await admin.request(Produce, NAMED_VERSION, produceBody(6000, 1));
  await throttling.limit({ consumer_byte_rate: 1000 });
  const client = await throttling.node.connect("loud");
  const first = await fetchOnce(client, 0);
  assertEquals([first.throttleTimeMs, recordBytes(first.responses[0].partitions[0])], [0, 6000]);
  const second = await fetchOnce(client, 1);
  assertEquals([second.errorCode, second.responses], [ErrorCode.NONE, []]);
  assert(second.throttleTimeMs > 2000, "12,000 bytes plus overhead in 10 s");
  await throttling.assertMuted(client, second.throttleTimeMs);
  const again = await fetchOnce(client, 1);
  assertEquals(again.responses, [], "the first response is still within the quota windows");
  clock.advance(SPAN_MS + 1000);
  const later = await fetchOnce(client, 1);
  assertEquals([later.throttleTimeMs, recordBytes(later.responses[0].partitions[0])], [0, 6000]);
});

Deno.test("throttling: a fetch session continues after a throttled response", async () => {
  await using throttling = await ThrottlingFixture.start();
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
  const resumed = await fetch(sessionId, 2, null);
  assertEquals([resumed.errorCode, resumed.throttleTimeMs], [ErrorCode.NONE, 0]);
  assertEquals(recordBytes(resumed.responses[0].partitions[0]), 5000);
});

Deno.test("throttling: a follower is exempt, regardless of its client ID", async () => {
  await using throttling = await ThrottlingFixture.start();
  await throttling.limit({ consumer_byte_rate: 1, request_percentage: 1e-9 });
  const follower = await throttling.node.connect("loud");
  for (let i = 0; i < 3; i++) assertEquals((await fetchOnce(follower, 0, 2)).throttleTimeMs, 0);
  const consumer = await throttling.node.connect("loud");
  assert((await fetchOnce(consumer, 0)).throttleTimeMs > 0);
});

Deno.test("throttling: connections with the same client ID share a quota, and other clients are unaffected", async () => {
  await using throttling = await ThrottlingFixture.start();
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

Deno.test("throttling: a new client's mutations are rejected while its token bucket is overdrawn (KIP-599)", async () => {
  await using throttling = await ThrottlingFixture.start();
  // The bucket holds 11 tokens: 11 windows at one mutation per second.
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  const created = await client.request(CreateTopics, 7, topicOf("a", 14));
  assertEquals([created.topics[0].errorCode, created.throttleTimeMs], [ErrorCode.NONE, 0]);
  const { THROTTLING_QUOTA_EXCEEDED, NONE } = ErrorCode;
  const rejected = await client.request(CreateTopics, 7, topicOf("b", 1));
  assertEquals([rejected.topics[0].errorCode, rejected.throttleTimeMs], [
    THROTTLING_QUOTA_EXCEEDED,
    3000,
  ]);
  await throttling.assertMuted(client, 3000);
  const more = await client.request(CreatePartitions, 3, {
    topics: [{ name: "a", count: 16, assignments: null }],
    timeoutMs: 1000,
  });
  assertEquals([more.results[0].errorCode, more.throttleTimeMs], [NONE, 0]);
  const notDeleted = await client.request(DeleteTopics, 6, {
    topics: [{ name: "a" }],
    timeoutMs: 1000,
  });
  assertEquals([notDeleted.responses[0].errorCode, notDeleted.throttleTimeMs], [
    THROTTLING_QUOTA_EXCEEDED,
    2000,
  ]);
  throttling.clock.advance(2000);
  const deleted = await client.request(DeleteTopics, 6, {
    topics: [{ name: "a" }],
    timeoutMs: 1000,
  });
  assertEquals([deleted.responses[0].errorCode, deleted.throttleTimeMs], [NONE, 0]);
});

Deno.test("throttling: an old client's mutations are applied, and it is throttled afterward", async () => {
  await using throttling = await ThrottlingFixture.start();
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  const created = await client.request(CreateTopics, 5, topicOf("a", 14));
  assertEquals([created.topics[0].errorCode, created.throttleTimeMs], [ErrorCode.NONE, 3000]);
  throttling.clock.advance(3000);
  const more = await client.request(CreatePartitions, 2, {
    topics: [{ name: "a", count: 15, assignments: null }],
    timeoutMs: 1000,
  });
  assertEquals([more.results[0].errorCode, more.throttleTimeMs], [ErrorCode.NONE, 1000]);
  throttling.clock.advance(1000);
  const deleted = await client.request(DeleteTopics, 4, { topicNames: ["a"], timeoutMs: 1000 });
  assertEquals([deleted.responses[0].errorCode, deleted.throttleTimeMs], [ErrorCode.NONE, 15_000]);
});

Deno.test("throttling: a topic is not auto-created for a client over its mutation quota", async () => {
  await using throttling = await ThrottlingFixture.start();
  await throttling.limit({ controller_mutation_rate: 1 });
  const client = await throttling.node.connect("loud");
  await client.request(CreateTopics, 7, topicOf("a", 14));
  const topics = [{ name: "wanted" }];
  const metadata = await client.request(Metadata, 12, { topics, allowAutoTopicCreation: true });
  assertEquals(metadata.throttleTimeMs, 0);
  assertEquals(metadata.topics[0].errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  const { topics: [still] } = await throttling.admin.request(Metadata, 12, {
    topics,
    allowAutoTopicCreation: false,
  });
  assertEquals(still.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
});

Deno.test("throttling: the throttle time is 0 after the quota is removed", async () => {
  await using throttling = await ThrottlingFixture.start();
  const client = await throttling.node.connect("loud");
  await throttling.limit({ producer_byte_rate: 1 });
  await throttling.limit({ producer_byte_rate: null });
  const response = await client.request(Produce, NAMED_VERSION, produceBody(20_000, 1));
  assertEquals(response.throttleTimeMs, 0);
  await client.request(Metadata, 12, { topics: [] });
});
