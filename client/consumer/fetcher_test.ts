import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { ClusterClient } from "../cluster.ts";
import { Fetcher, type FetcherOptions } from "./fetcher.ts";

/** Bounds a poll that is expected to return something. */
const TIMEOUT_MS = 20_000;

const at = (partition: number, offset = 0) => ({ topic: "t", partition, offset });

/** Returns the error code for a partition; for 0, the response has one record at the requested offset. */
type Respond = (partition: number, offset: number) => number | Promise<number>;

/** Two brokers with a topic `t`, whose partitions have the given leaders, and a fetcher assigned to all of them. */
function start(
  leaders: number[],
  respond: Respond = () => 0,
  options: Partial<FetcherOptions> = {},
) {
  const brokers = [FakeBroker.listen(), FakeBroker.listen()];
  for (const broker of brokers) {
    broker
      .on(Metadata, () => ({
        brokers: brokers.map(({ port }, nodeId) => ({ nodeId, host: "127.0.0.1", port })),
        topics: [{
          name: "t",
          partitions: leaders.map((leaderId, partitionIndex) => ({ partitionIndex, leaderId })),
        }],
      }))
      .on(Fetch, async ({ topics: [{ partitions }] }) => ({
        responses: [{
          partitions: await Promise.all(partitions.map(async ({ partition, fetchOffset }) => ({
            partitionIndex: partition,
            errorCode: await respond(partition, fetchOffset),
            records: buildBatch([{ timestamp: 1 }], { baseOffset: fetchOffset }),
          }))),
        }],
      }));
  }
  const cluster = new ClusterClient({ bootstrapServers: brokers[0].address });
  const fetcher = new Fetcher({ cluster, retryBackoffMs: 1, ...options });
  fetcher.assign(leaders.map((_, partition) => at(partition)));
  return {
    brokers,
    fetcher,
    /** Polls, and returns `partition@offset` for each fetched partition. */
    poll: async () =>
      (await fetcher.poll(TIMEOUT_MS)).fetched.map((each) => `${each.partition}@${each.offset}`),
    async [Symbol.asyncDispose]() {
      fetcher.close();
      cluster.close();
      for (const broker of brokers) await broker[Symbol.asyncDispose]();
    },
  };
}

Deno.test("fetcher: an advanced partition moves to the end of the next request", async () => {
  await using test = start([0, 0]);
  const { fetched } = await test.fetcher.poll(TIMEOUT_MS);
  assert(test.fetcher.advance(fetched[0], 1));
  assertEquals(await test.poll(), ["1@0", "0@1"]);
  const requested = test.brokers[0].requestsOf(Fetch)
    .map(({ topics }) => topics[0].partitions.map(({ partition }) => partition));
  assertEquals(requested, [[0, 1], [1, 0]]);
});

Deno.test("fetcher: a slow leader does not delay another, and gets only one request", async () => {
  const slow = Promise.withResolvers<number>();
  await using test = start([0, 1], (partition) => partition === 1 ? slow.promise : 0);
  for (let i = 0; i < 3; i++) assertEquals(await test.poll(), ["0@0"]);
  test.fetcher.unassign(at(0));
  slow.resolve(0);
  assertEquals(await test.poll(), ["1@0"]);
  assertEquals(test.brokers[1].requestsOf(Fetch).length, 1);
});

Deno.test("fetcher: seek discards a response in flight and one that was not advanced yet", async () => {
  await using test = start([0]);
  assertEquals((await test.fetcher.poll(0)).fetched, []);
  test.fetcher.seek(at(0), 7);
  const { fetched: [fetched] } = await test.fetcher.poll(TIMEOUT_MS);
  assertEquals(fetched.offset, 7);
  test.fetcher.seek(at(0), 3);
  assert(!test.fetcher.advance(fetched, 8));
  assertEquals(test.fetcher.positions, [at(0, 3)]);
});

Deno.test("fetcher: a paused partition is not fetched until it is resumed", async () => {
  await using test = start([0, 0]);
  test.fetcher.pause(at(0));
  assertEquals(await test.poll(), ["1@0"]);
  test.fetcher.resume(at(0));
  assertEquals(await test.poll(), ["0@0", "1@0"]);
});

Deno.test("fetcher: a partition without a leader is retried with fresh metadata", async () => {
  const leaders = [-1];
  const errors: string[] = [];
  await using test = start(leaders, () => 0, {
    shouldRetry(error, failures) {
      errors.push(`${failures}: ${error.message}`);
      if (failures === 2) leaders[0] = 1;
      return true;
    },
  });
  assertEquals(await test.poll(), ["0@0"]);
  assertEquals(errors, ["1: t-0 has no leader", "2: t-0 has no leader"]);
  assert(!test.fetcher.isRetrying);
});

Deno.test("fetcher: an error in one partition does not discard the records of another", async () => {
  const codes = [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.OFFSET_OUT_OF_RANGE, 0];
  await using test = start([0, 0, 0], (partition) => codes[partition]);
  await assertRejects(test.poll, KafkaError, "topic t: ");
  const { fetched, outOfRange } = await test.fetcher.poll(0);
  assertEquals(fetched.map(({ partition }) => partition), [2]);
  assertEquals(outOfRange, [{ ...at(1), topicId: fetched[0].topicId }]);
});

Deno.test("fetcher: an offset that is out of range on a deposed leader is fetched from the new one", async () => {
  const leaders = [0];
  await using test = start(leaders, () => {
    if (leaders[0] === 1) return 0;
    leaders[0] = 1;
    return ErrorCode.OFFSET_OUT_OF_RANGE;
  });
  assertEquals(await test.poll(), ["0@0"]);
});

Deno.test("fetcher: poll throws a retriable error once shouldRetry returns false", async () => {
  await using test = start([0], () => ErrorCode.NOT_LEADER_OR_FOLLOWER, {
    shouldRetry: (_, failures) => failures < 3,
  });
  const error = await assertRejects(test.poll, KafkaError);
  assertEquals(error.errorName, "NOT_LEADER_OR_FOLLOWER");
  assertEquals(test.brokers[0].requestsOf(Fetch).length, 3);
});

Deno.test("fetcher: close ends a poll that has no timeout", async () => {
  await using test = start([]);
  const polling = test.fetcher.poll();
  test.fetcher.close();
  assertEquals(await polling, { fetched: [], outOfRange: [] });
});
