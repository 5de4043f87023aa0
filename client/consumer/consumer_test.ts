import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { systemRandom } from "../../lib/random.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { ClusterClient } from "../cluster.ts";
import { Consumer, type ConsumerOptions } from "./consumer.ts";
import { EpochRanges } from "./epoch_ranges.ts";
import { fetchBatches } from "./fetch.ts";
import type { LostPosition } from "./lost_position.ts";

const topicId = randomUuid(systemRandom);
const AT = { topic: "t", partition: 0 };
const ASSIGNED = {
  memberEpoch: 1,
  heartbeatIntervalMs: 5,
  assignment: { topicPartitions: [{ topicId, partitions: [0] }] },
};

const nodeOf = ({ port }: FakeBroker) => ({ nodeId: 0, host: "127.0.0.1", port });

function start(options: Partial<ConsumerOptions> = {}) {
  const broker: FakeBroker = FakeBroker.listen()
    .on(
      Metadata,
      () => ({
        brokers: [nodeOf(broker)],
        topics: [{ name: "t", topicId, partitions: [{ leaderId: 0, leaderEpoch: 9 }] }],
      }),
    )
    .on(FindCoordinator, () => ({ coordinators: [nodeOf(broker)] }))
    .on(ListOffsets, () => ({ topics: [{ name: "t", partitions: [{ offset: 0 }] }] }));
  const cluster = new ClusterClient({ bootstrapServers: broker.address, retryTimeoutMs: 20_000 });
  const losses: LostPosition[] = [];
  const consumer = new Consumer({
    cluster,
    groupId: "g",
    initial: () => "beginning",
    onPositionLost: (lost) => losses.push(lost),
    ...options,
  });
  return {
    broker,
    cluster,
    consumer,
    losses,
    async [Symbol.asyncDispose]() {
      broker.on(ConsumerGroupHeartbeat, () => ({}));
      await consumer[Symbol.asyncDispose]();
      cluster.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

/** An offset that compaction had removed before the leader copied the log. */
const GAP = -1;

/** Serves a log that is given as the leader epoch of each record. */
function serveLog(broker: FakeBroker, epochs: readonly number[]): void {
  broker.on(Fetch, ({ topics: [{ partitions: [{ fetchOffset, lastFetchedEpoch }] }] }) => {
    const endOffset = epochs.findLastIndex((each) => each <= lastFetchedEpoch) + 1;
    const epoch = Math.max(...epochs.slice(0, endOffset));
    let baseOffset = fetchOffset;
    while (epochs[baseOffset] === GAP) baseOffset++;
    const data = lastFetchedEpoch >= 0 && (epoch < lastFetchedEpoch || endOffset < fetchOffset)
      ? { divergingEpoch: { epoch, endOffset } }
      : {
        records: buildBatch([{ timestamp: 1 }], { baseOffset, leaderEpoch: epochs[baseOffset] }),
      };
    return { responses: [{ topicId, partitions: [data] }] };
  });
}

Deno.test("consumer: a log that was truncated and refilled is reported at the first differing offset", async () => {
  const before = [1, 1, 3, 3];
  for (
    const after of [[1, 9, 9, 9, 9], [1, 1, 3, 9, 9], [1, 1, 1, 1, 9], [1, 1, 2, 2, 9], [
      1,
      1,
      3,
      3,
      9,
    ]]
  ) {
    await using test = start({ groupId: null });
    const next = async () => (await test.consumer.poll(20_000))[0].record.offset;
    serveLog(test.broker, before);
    test.consumer.subscribe(["t"]);
    for (const offset of before.keys()) assertEquals(await next(), offset);
    serveLog(test.broker, after);
    const resumeOffset = after.findIndex((epoch, i) => epoch !== before[i]);
    assertEquals(await next(), resumeOffset);
    assertEquals(
      test.losses,
      resumeOffset === 4 ? [] : [{ ...AT, offset: 4, reason: "truncated", resumeOffset }],
    );
  }
});

const WITHOUT_EPOCH: readonly [after: number[], nextOffset: number, isTruncated: boolean][] = [
  [[1, GAP, GAP, 9], 3, false],
  [[1, GAP, GAP, GAP, 9], 4, false],
  [[1, GAP, 9, 9], 2, true],
  [[1, GAP, 2, 9], 2, true],
  [[1, GAP, GAP, 2, 9], 3, true],
];

Deno.test("consumer: an epoch that compaction has removed is not a truncation", async () => {
  for (const [after, nextOffset, isTruncated] of WITHOUT_EPOCH) {
    await using test = start({ groupId: null });
    const next = async () => (await test.consumer.poll(20_000))[0].record.offset;
    serveLog(test.broker, [1, 3, 3]);
    test.consumer.subscribe(["t"]);
    for (const offset of [0, 1, 2]) assertEquals(await next(), offset);
    serveLog(test.broker, after);
    assertEquals([await next(), test.losses.length > 0], [nextOffset, isTruncated], `${after}`);
  }
});

Deno.test("fetchBatches: an epoch that compaction has removed is not a truncation", async () => {
  await using test = start({ groupId: null });
  for (const [after, nextOffset, isTruncated] of WITHOUT_EPOCH) {
    const epochs = new EpochRanges();
    epochs.add(1, 3, 3);
    serveLog(test.broker, after);
    const fetch = () => fetchBatches(test.cluster, "t", new Map([[0, 3]]), { epochs });
    if (isTruncated) await assertRejects(fetch, KafkaError, "offset 3 is out of range");
    else await fetch();
    assertEquals(epochs.before(nextOffset + 1) === 9, !isTruncated);
  }
});

Deno.test("consumer: a batch with an invalid CRC fails the poll and is not skipped", async () => {
  await using test = start({ groupId: null });
  const records = buildBatch([{ timestamp: 1 }]);
  records[records.length - 1] ^= 1;
  test.broker.on(Fetch, () => ({ responses: [{ topicId, partitions: [{ records }] }] }));
  test.consumer.subscribe(["t"]);
  await assertRejects(() => test.consumer.poll(20_000), KafkaError, "CRC");
  assertEquals(test.consumer.positions, [{ ...AT, offset: 0 }]);
});

Deno.test("consumer: a coordinator that accepts only topic names gets no offset of a deleted topic", async () => {
  await using test = start();
  test.broker.on(OffsetCommit, () => ({}), { min: 2, max: 9 });
  test.consumer.assign(new Map([["t", [0]]]));
  const commit = (topicId: string) => test.consumer.commit([{ ...AT, offset: 1, topicId }]);
  await commit(topicId);
  const error = await assertRejects(() => commit(randomUuid(systemRandom)), KafkaError);
  assertEquals([error.errorName, test.broker.requestsOf(OffsetCommit).length], [
    "UNKNOWN_TOPIC_ID",
    1,
  ]);
});

Deno.test("consumer: a required protocol does not fall back to the classic one", async () => {
  await using test = start({ protocol: "consumer" });
  test.consumer.subscribe(["t"]);
  const error = await assertRejects(() => test.consumer.join(), KafkaError);
  assertEquals(error.errorName, "UNSUPPORTED_VERSION");
});

Deno.test("consumer: the broker's session timeout expires locally while heartbeats fail", async () => {
  let isLost = false;
  await using test = start({ onLost: () => isLost = true });
  test.broker.on(DescribeConfigs, () => ({
    results: [{ configs: [{ name: "consumer.session.timeout.ms", value: "50" }] }],
  }));
  test.consumer.subscribe(["t"]);
  test.broker.on(
    ConsumerGroupHeartbeat,
    ({ memberEpoch }) => memberEpoch === 0 ? ASSIGNED : { ...ASSIGNED, assignment: null },
  );
  await test.consumer.join();
  test.broker.on(ConsumerGroupHeartbeat, () => ({ errorCode: ErrorCode.NOT_COORDINATOR }));
  await waitUntil(() => isLost && test.consumer.assignment.size === 0);
  // A retry is a full request, so that the coordinator repeats an assignment whose response was lost.
  await waitUntil(() =>
    test.broker.requestsOf(ConsumerGroupHeartbeat).at(-1)!.subscribedTopicNames !== null
  );
  assert(!test.consumer.checkSession());
});

Deno.test("consumer: fencing is reported while a listener is still running", async () => {
  const lost = Promise.withResolvers<unknown>();
  await using test = start({
    onLost: lost.resolve,
    onAssigned: async () => void await lost.promise,
  });
  const responses = [ASSIGNED, { errorCode: ErrorCode.FENCED_MEMBER_EPOCH }];
  test.broker.on(
    ConsumerGroupHeartbeat,
    () => responses.shift() ?? { ...ASSIGNED, assignment: null },
  );
  test.consumer.subscribe(["t"]);
  await test.consumer.join();
  assertEquals([await lost.promise, test.consumer.assignment.size], [[AT], 0]);
  assertEquals(test.broker.requestsOf(ConsumerGroupHeartbeat)[2].memberEpoch, 0);
});

Deno.test("consumer: closing ends a pending poll", async () => {
  await using test = start();
  test.consumer.assign(new Map());
  const polling = test.consumer.pollBatches(Infinity);
  await test.consumer[Symbol.asyncDispose]();
  assertEquals(await polling, []);
});

Deno.test("consumer: stable offsets are not read from a coordinator that only names itself", async () => {
  await using current = FakeBroker.listen();
  await using witness = FakeBroker.listen();
  await using test = start({ requireStable: true });
  const brokers = [test.broker, current, witness].map((each, nodeId) => ({
    ...nodeOf(each),
    nodeId,
  }));
  for (const each of [current, witness]) {
    each.on(FindCoordinator, () => ({ coordinators: [brokers[1]] }));
  }
  for (const [committedOffset, each] of [test.broker, current].entries()) {
    each.on(
      OffsetFetch,
      () => ({ groups: [{ topics: [{ name: "t", partitions: [{ committedOffset }] }] }] }),
    );
  }
  test.broker.on(Metadata, () => ({ brokers, topics: [{ name: "t", topicId, partitions: [{}] }] }));
  serveLog(test.broker, [0, 0]);
  test.consumer.assign(new Map([["t", [0]]]));
  assertEquals((await test.consumer.poll(20_000))[0].record.offset, 1);
});

Deno.test("cluster client: REBOOTSTRAP_REQUIRED returns to the bootstrap servers", async () => {
  await using old = FakeBroker.listen().on(
    Metadata,
    () => ({ errorCode: ErrorCode.REBOOTSTRAP_REQUIRED }),
  );
  await using test = start();
  const { broker, cluster } = test;
  broker.on(Metadata, () => ({ clusterId: "new", brokers: [nodeOf(old)] }));
  const [node] = await cluster.nodes();
  await cluster.versionOn(node, Metadata);
  broker.disconnectAll();
  const { clusterId } = await cluster.withRetries(() => cluster.metadata([]));
  assertEquals([clusterId, old.received.length], ["new", 1]);
});

Deno.test("consumer: a second truncation before the next record is reported", async () => {
  const resumed: number[] = [];
  await using test = start({
    groupId: null,
    onPositionLost({ resumeOffset }): void {
      resumed.push(resumeOffset);
      serveLog(test.broker, [1, 9, 9, 9]);
    },
  });
  const next = async () => (await test.consumer.poll(20_000))[0].record.offset;
  serveLog(test.broker, [1, 1, 1]);
  test.consumer.subscribe(["t"]);
  for (const offset of [0, 1, 2]) assertEquals(await next(), offset);
  serveLog(test.broker, [1, 1, 5, 5]);
  assertEquals([await next(), resumed], [1, [2, 1]]);
});
