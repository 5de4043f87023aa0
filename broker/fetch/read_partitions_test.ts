import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import {
  batchOf,
  batchOfSize,
  fetchPartitions,
  produceBatch,
  valuesIn,
} from "../../tests/support/wire_records.ts";
import { createTopic, describeTopics, TestBroker } from "../../tests/support/test_broker.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { FetchLoads } from "./fetch_loads.ts";
import { FetchPartition } from "./fetch_partition.ts";
import { readPartitions } from "./read_partitions.ts";

/** A topic whose partitions hold batches of the given sizes. */
async function topicWith(sizes: readonly (readonly number[])[]) {
  const node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "t", { partitions: sizes.length });
  for (const [partition, batches] of sizes.entries()) {
    for (const bytes of batches) {
      await produceBatch(client, "t", batchOfSize(bytes), { partition });
    }
  }
  return { node, client, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

const all = (partitions: number, bytesMax?: number) =>
  Array.from({ length: partitions }, (_, partition) => ({ topic: "t", partition, bytesMax }));

const sizes = (results: readonly { records: Uint8Array | null }[]) =>
  results.map(({ records }) => records!.length);

Deno.test("fetch: the response size limit applies across partitions", async () => {
  await using fixture = await topicWith([[1000], [1000], [1000], [1000]]);
  const results = await fetchPartitions(fixture.client, all(4), { maxBytes: 2000 });
  assertEquals(sizes(results), [1000, 1000, 0, 0]);
  assertEquals(results.map(({ errorCode }) => errorCode), [0, 0, 0, 0]);
  assertEquals(results.map(({ highWatermark }) => highWatermark), [1, 1, 1, 1]);
});

Deno.test("fetch: the partition size limit applies to each partition separately", async () => {
  await using fixture = await topicWith([[1000, 1000, 1000], [1000, 1000, 1000]]);
  const results = await fetchPartitions(fixture.client, all(2, 2000));
  assertEquals(sizes(results), [2000, 2000]);
});

Deno.test("fetch: the first batch is returned even if it exceeds the limits (KIP-74)", async () => {
  await using fixture = await topicWith([[], [5000, 100], [5000]]);
  for (const limits of [{ maxBytes: 1 }, { maxBytes: 0 }, {}]) {
    const results = await fetchPartitions(fixture.client, all(3, 10), limits);
    assertEquals(sizes(results), [0, 5000, 0]);
  }
});

Deno.test("fetch: a trailing batch may be partial, and a partition whose first batch does not fit is empty", async () => {
  await using fixture = await topicWith([[1000, 1000], [1000]]);
  const results = await fetchPartitions(fixture.client, all(2), { maxBytes: 1500 });
  assertEquals(sizes(results)[1], 0);
  const [first] = sizes(results);
  assert(first >= 1000 && first <= 1500);
  const tight = await fetchPartitions(fixture.client, all(2), { maxBytes: 2900 });
  assertEquals(sizes(tight), [2000, 0]);
});

Deno.test("fetch: starts at the batch that contains the offset, and rejects offsets out of range", async () => {
  await using fixture = await topicWith([[]]);
  const { client } = fixture;
  for (const values of [["a", "b"], ["c"], ["d", "e", "f"]]) {
    await produceBatch(client, "t", batchOf(values));
  }
  const [middle] = await fetchPartitions(client, [{ topic: "t", offset: 1, bytesMax: 1 }]);
  assertEquals(valuesIn(middle.records), ["a", "b"], "the whole batch is returned");
  const [end] = await fetchPartitions(client, [{ topic: "t", offset: 6 }]);
  assertEquals([end.errorCode, end.records!.length], [ErrorCode.NONE, 0]);
  for (const offset of [7, -1]) {
    const [beyond] = await fetchPartitions(client, [{ topic: "t", offset }]);
    assertEquals(beyond.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
    assertEquals(beyond.highWatermark, -1);
  }
});

Deno.test("fetch: large records are returned intact from segment files", async () => {
  await using node = await TestBroker.start({ "log.segment.bytes": "1500000" });
  const client = await node.connect();
  await createTopic(client, "t", { partitions: 2 });
  const random = new SeededRandom(1);
  const written = [0, 1].map(() =>
    Array.from({ length: 12 }, () => random.bytes(100_000 + 1000 * random.fraction()).toHex())
  );
  for (const [partition, values] of written.entries()) {
    for (const value of values) await produceBatch(client, "t", batchOf([value]), { partition });
  }
  const requested = [0, 1].map((partition) => ({ topic: "t", partition, offset: 3 }));
  const found = await fetchPartitions(client, requested);
  // A response has records from only one segment per partition.
  for (const [partition, { records }] of found.entries()) {
    const values = valuesIn(records);
    assert(values.length >= 4, `${values.length} records`);
    assertEquals(values, written[partition].slice(3, 3 + values.length));
  }
});

Deno.test("fetch: an error in one partition does not affect the others", async () => {
  await using fixture = await topicWith([[1000]]);
  const results = await fetchPartitions(fixture.client, [
    { topic: "unknown" },
    { topic: "t", partition: 3 },
    { topic: "t" },
  ]);
  const returned = results.map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode]);
  assertEquals(
    returned.toSorted(),
    [
      [0, ErrorCode.NONE],
      [0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [3, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ].toSorted(),
  );
});

Deno.test("fetch: a mismatched leader epoch is rejected (KIP-320)", async () => {
  await using fixture = await topicWith([[1000]]);
  await fixture.node.restart(); // Bump the leader epoch.
  const client = await fixture.node.connect();
  const [{ partitions: [{ leaderEpoch }] }] = await describeTopics(client, "t");
  const errorFor = async (currentLeaderEpoch: number) => {
    const partitions = [{ partition: 0, currentLeaderEpoch, partitionMaxBytes: 1000 }];
    const topics = [{ topic: "t", partitions }];
    const { responses } = await client.request(Fetch, 12, { sessionEpoch: -1, topics });
    return responses[0].partitions[0].errorCode;
  };
  assertEquals(await errorFor(leaderEpoch), ErrorCode.NONE);
  assertEquals(await errorFor(leaderEpoch + 1), ErrorCode.UNKNOWN_LEADER_EPOCH);
  assertEquals(await errorFor(leaderEpoch - 1), ErrorCode.FENCED_LEADER_EPOCH);
});

Deno.test("fetch: a client with a stale leader epoch gets the current leader (KIP-951)", async () => {
  await using fixture = await topicWith([[1000]]);
  await fixture.node.restart();
  const client = await fixture.node.connect();
  const [{ topicId, partitions: [{ leaderEpoch }] }] = await describeTopics(client, "t");
  const currentLeaderEpoch = leaderEpoch - 1;
  const partitions = [{ partition: 0, currentLeaderEpoch, partitionMaxBytes: 1000 }];
  const request = { sessionEpoch: -1, topics: [{ topicId, partitions }] };
  const { responses, nodeEndpoints } = await client.request(Fetch, 16, request);
  const [{ errorCode, currentLeader }] = responses[0].partitions;
  assertEquals(errorCode, ErrorCode.FENCED_LEADER_EPOCH);
  assertEquals([currentLeader.leaderId, currentLeader.leaderEpoch], [1, leaderEpoch]);
  assertEquals(nodeEndpoints.map(({ nodeId, host, port }) => [nodeId, host, port]), [
    [1, "127.0.0.1", fixture.node.port],
  ]);
});

Deno.test("fetch: resolves topic IDs, and returns UNKNOWN_TOPIC_ID for an unknown one", async () => {
  await using fixture = await topicWith([[1000]]);
  const [{ topicId }] = await describeTopics(fixture.client, "t");
  const unknown = "AAAAAAAAAAAAAAAAAAAAQA";
  const { responses } = await fixture.client.request(Fetch, 13, {
    maxBytes: 10_000,
    sessionEpoch: -1,
    topics: [unknown, topicId].map((id) => ({
      topicId: id,
      partitions: [{ partition: 0, partitionMaxBytes: 10_000 }],
    })),
  });
  const returned = new Map(
    responses.map(({ topicId, partitions: [partition] }) => [topicId, partition]),
  );
  assertEquals(returned.get(unknown)!.errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
  assertEquals(returned.get(topicId)!.records!.length, 1000);
});

Deno.test("fetch: a session does not read a re-created topic of the same name", async () => {
  await using fixture = await topicWith([[1000]]);
  const { client } = fixture;
  const [{ topicId }] = await describeTopics(client, "t");
  const topics = [{ topicId, partitions: [{ partition: 0, partitionMaxBytes: 10_000 }] }];
  const { sessionId } = await client.request(Fetch, 13, { sessionEpoch: 0, topics });
  await client.request(DeleteTopics, 6, { topics: [{ name: "t" }], timeoutMs: 1000 });
  await createTopic(client, "t");
  await produceBatch(client, "t", batchOf(["of the new topic"]));
  const { responses } = await client.request(Fetch, 13, { sessionId, sessionEpoch: 1 });
  const [{ errorCode, records }] = responses[0].partitions;
  assertEquals(errorCode, ErrorCode.INCONSISTENT_TOPIC_ID);
  assertEquals(records!.length, 0);
});

Deno.test("fetch: an unexpected error is reported", () => {
  const replicas = {
    require(): never {
      throw new TypeError("disk on fire");
    },
  } as unknown as ReplicaManager;
  const partition = new FetchPartition(ZERO_UUID, "t", 0, {
    partition: 0,
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 100,
    replicaDirectoryId: ZERO_UUID,
    highWatermark: -1,
  });
  const logger = new LogRecorder();
  const params = {
    replicaId: -1,
    replicaEpoch: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 100,
    isolation: "highWatermark",
    leaderOnly: true,
    loads: new FetchLoads(new ManualClock()),
    client: {},
    throttle: null,
    preferredReplica: null,
  } as const;
  const report = (error: unknown) => logger.error(String(error));
  const { reads, urgent } = runToCompletion(readPartitions(replicas, [partition], params, report));
  assertEquals(reads[0].errorCode, ErrorCode.UNKNOWN_SERVER_ERROR);
  assert(urgent, "an error completes the fetch immediately");
  assertEquals(logger.lines.map(({ message }) => message), ["TypeError: disk on fire"]);
});
