import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { batchOf } from "../../tests/support/wire_records.ts";
import { ClusterClient } from "../../client/cluster.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { type Clock, systemClock } from "../../lib/async/clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { TopicReader } from "./topic_reader.ts";

/** Creates a client without retry backoff. */
function clientWithoutBackoff(bootstrapServers: string): ClusterClient {
  const clock: Clock = {
    ...systemClock,
    schedule: (delayMs, run) => systemClock.schedule(delayMs === 250 ? 0 : delayMs, run),
  };
  return new ClusterClient({ bootstrapServers, clock });
}

/** A broker with a single-partition topic `t` whose offsets range from `start()` to 100. */
function brokerWithTopic(start: () => number, topicId?: string): FakeBroker {
  const broker = FakeBroker.listen();
  return broker
    .on(Metadata, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port }],
      topics: [{ name: "t", topicId, partitions: [{ partitionIndex: 0, leaderId: 1 }] }],
    }))
    .on(ListOffsets, ({ topics: [{ name, partitions: [{ timestamp }] }] }) => {
      const offset = timestamp === -1 ? 100 : start();
      return { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }] };
    });
}

async function follow(broker: FakeBroker, max: number) {
  using cluster = clientWithoutBackoff(broker.address);
  const values: string[] = [];
  const warnings: string[] = [];
  const reader = new TopicReader(
    cluster,
    "t",
    {
      max,
      isolation: "committed",
      onRecord: (_, { value }) => values.push(new TextDecoder().decode(value!)),
      onProgress() {},
      warn: (message) => warnings.push(message),
    },
  );
  await reader.follow([0], "beginning");
  return { values, warnings };
}

Deno.test("follow() retries through a long broker outage", async () => {
  let failures = 0;
  await using broker = brokerWithTopic(() => 0);
  broker.on(Fetch, ({ topics: [{ partitions: [{ fetchOffset }] }] }) => {
    if (fetchOffset === 1 && failures < 50) {
      failures++;
      broker.disconnectAll();
    }
    const records = batchOf(["a", "b"].slice(fetchOffset, fetchOffset + 1), {
      baseOffset: fetchOffset,
    });
    return { responses: [{ partitions: [{ partitionIndex: 0, highWatermark: 2, records }] }] };
  });
  const { values, warnings } = await follow(broker, 2);
  assertEquals([values, failures], [["a", "b"], 50]);
  assertEquals(warnings.length, 2, "expected one warning for the outage and one for the recovery");
});

Deno.test("follow() resumes at the log start offset if retention deletes its position", async () => {
  let start = 0;
  await using broker = brokerWithTopic(() => start);
  broker.on(Fetch, ({ topics: [{ partitions: [{ fetchOffset }] }] }) => {
    const partition = { partitionIndex: 0, highWatermark: 100 };
    if (fetchOffset < start) {
      const errorCode = ErrorCode.OFFSET_OUT_OF_RANGE;
      return { responses: [{ partitions: [{ ...partition, errorCode }] }] };
    }
    start = 50;
    const records = batchOf([`at ${fetchOffset}`], { baseOffset: fetchOffset });
    return { responses: [{ partitions: [{ ...partition, records }] }] };
  });
  const { values, warnings } = await follow(broker, 2);
  assertEquals(values, ["at 0", "at 50"]);
  assertEquals(warnings, [
    "offset 1 of t-0 is out of range: records were deleted before they were read; resuming at 50",
  ]);
});

Deno.test("read() fails if the log is truncated and refilled between two fetches", async () => {
  await using broker = brokerWithTopic(() => 0, "SBPLDKBhRv-bnLLGkySCcg");
  broker.on(Fetch, ({ topics: [{ partitions: [{ fetchOffset, lastFetchedEpoch }] }] }) => {
    const data = lastFetchedEpoch === 3
      ? { divergingEpoch: { epoch: 3, endOffset: 0 } }
      : { records: batchOf(["a"], { baseOffset: fetchOffset, leaderEpoch: 3 }) };
    return { responses: [{ partitions: [{ partitionIndex: 0, highWatermark: 100, ...data }] }] };
  });
  using cluster = clientWithoutBackoff(broker.address);
  const ignored = { onRecord() {}, onProgress() {}, warn() {} };
  const reader = new TopicReader(cluster, "t", { max: 2, isolation: "committed", ...ignored });
  await assertRejects(
    () => reader.read(0, "beginning"),
    Error,
    "offset 1 of t-0 is not in the log",
  );
});
