import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { type Clock, systemClock } from "../../lib/async/clock.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { ClusterClient } from "../cluster.ts";
import { partitionForKey } from "./partitioner.ts";
import { type Delivery, Producer, type ProducerOptions, type RecordMetadata } from "./producer.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";

const PRODUCER_ID = 4000;

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array | null) => value === null ? null : new TextDecoder().decode(value);

/** A batch as the broker received it. */
interface Batch {
  readonly partition: number;
  readonly baseSequence: number;
  readonly values: (string | null)[];
}

type Outcome = {
  errorCode?: number;
  errorMessage?: string;
  baseOffset?: number;
  recordErrors?: { batchIndex: number; batchIndexErrorMessage?: string }[];
};

/**
 * Starts a broker with one topic, and a producer for it. `outcome` determines the response to each
 * batch.
 */
async function startProducer({ partitions = 1, ...options }: Partial<ProducerOptions> & {
  partitions?: number;
  outcome?: (batch: Batch, attempt: number) => Outcome | Promise<Outcome>;
} = {}) {
  const { outcome = () => ({}) } = options;
  const batches: Batch[] = [];
  const broker = FakeBroker.listen();
  broker
    .on(Metadata, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port }],
      topics: [{
        name: "t",
        partitions: Array.from({ length: partitions }, (_, partitionIndex) => ({
          partitionIndex,
          leaderId: 1,
        })),
      }],
    }))
    .on(InitProducerId, () => ({ producerId: PRODUCER_ID, producerEpoch: 3 }))
    .on(Produce, async ({ acks, topicData }) => {
      assertEquals(acks, -1);
      const [{ name, topicId, partitionData: [{ index, records }] }] = topicData;
      const view = new BatchView(records!);
      assert(view.isValid);
      assertEquals([view.producerId, view.producerEpoch], [PRODUCER_ID, 3]);
      const batch = {
        partition: index,
        baseSequence: view.baseSequence,
        values: readRecords(view).map(({ value }) => text(value)),
      };
      batches.push(batch);
      const result = await outcome(batch, batches.length);
      return { responses: [{ name, topicId, partitionResponses: [{ index, ...result }] }] };
    });
  // Skip the retry backoff.
  const clock: Clock = {
    ...systemClock,
    schedule: (delayMs, run) => systemClock.schedule(delayMs === 250 ? 0 : delayMs, run),
  };
  const cluster = new ClusterClient({ bootstrapServers: broker.address, clock });
  const deliveries: Delivery[] = [];
  const producer = new Producer(cluster, { ...options, topic: "t" }, (delivery) => {
    deliveries.push(delivery);
  });
  await producer.start();
  return {
    broker,
    cluster,
    producer,
    batches,
    deliveries,
    async [Symbol.asyncDispose]() {
      cluster.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

const record = (value: string, key: string | null = null) => ({
  key: key === null ? null : bytes(key),
  value: bytes(value),
  timestamp: 1_700_000_000_000,
});

Deno.test("producer: records are batched in order until flush", async () => {
  await using test = await startProducer({ outcome: () => ({ baseOffset: 70 }) });
  for (const value of ["a", "b", "c"]) await test.producer.send(record(value));
  assertEquals(test.batches, []);
  await test.producer.flush();
  assertEquals(test.batches, [{ partition: 0, baseSequence: 0, values: ["a", "b", "c"] }]);
  assertEquals(test.deliveries, [{ partition: 0, baseOffset: 70, count: 3 }]);
  await test.producer.flush();
  assertEquals(test.batches.length, 1, "a second flush sends nothing");
});

Deno.test("producer: a batch is sent automatically at 512 KiB, with consecutive sequence numbers", async () => {
  await using test = await startProducer();
  const large = "x".repeat(200 * 1024);
  for (let i = 0; i < 7; i++) await test.producer.send(record(large));
  await test.producer.flush();
  assertEquals(test.batches.map(({ baseSequence, values }) => [baseSequence, values.length]), [
    [0, 3],
    [3, 3],
    [6, 1],
  ]);
});

Deno.test("producer: a batch is resent unchanged after a retriable error", async () => {
  await using test = await startProducer({
    outcome: (_, attempt) => ({
      errorCode: [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.REQUEST_TIMED_OUT][attempt - 1] ?? 0,
    }),
  });
  const before = test.broker.requestsOf(Metadata).length;
  await test.producer.send(record("a"));
  await test.producer.flush();
  await test.producer.send(record("b"));
  await test.producer.flush();
  const first = { partition: 0, baseSequence: 0, values: ["a"] };
  assertEquals(test.batches, [first, first, first, { ...first, baseSequence: 1, values: ["b"] }]);
  assertEquals(
    test.broker.requestsOf(Metadata).length,
    before + 2,
    "each retry refreshes the metadata",
  );
  assertEquals(test.deliveries.length, 2, "each batch is delivered once");
});

Deno.test("producer: a batch is resent if the connection is lost before the response", async () => {
  await using test = await startProducer({
    outcome: (_, attempt) => {
      if (attempt === 1) test.broker.disconnectAll();
      return {};
    },
  });
  await test.producer.send(record("a"));
  await test.producer.flush();
  const batch = { partition: 0, baseSequence: 0, values: ["a"] };
  assertEquals(test.batches, [batch, batch], "the retry has the same sequence number");
});

Deno.test("producer: flush throws a non-retriable error with the broker's message", async () => {
  await using test = await startProducer({
    outcome: () => ({ errorCode: ErrorCode.INVALID_RECORD, errorMessage: "no key" }),
  });
  await test.producer.send(record("a"));
  const error = await assertRejects(() => test.producer.flush(), KafkaError, "no key");
  assertEquals(error.errorName, "INVALID_RECORD");
  assertEquals(test.deliveries, []);
});

/** Collects the value and the error of each rejected record. */
const collectRejections = () => {
  const rejected: [value: string | null, message: string][] = [];
  const onRejected: ProducerOptions["onRejected"] = ({ value }, error) => {
    rejected.push([text(value!), `${error.errorName}: ${error.message}`]);
  };
  return { rejected, onRejected };
};

Deno.test("producer: an oversized record fails without failing the rest of its batch", async () => {
  const { rejected, onRejected } = collectRejections();
  await using test = await startProducer({
    onRejected,
    outcome: ({ values }) =>
      values.join("").length <= 4
        ? {}
        : { errorCode: ErrorCode.MESSAGE_TOO_LARGE, errorMessage: "at most 4" },
  });
  for (const value of ["a", "b", "large", "c", "d"]) await test.producer.send(record(value));
  await test.producer.flush();
  await test.producer.send(record("e"));
  await test.producer.flush();
  assertEquals(rejected, [["large", "MESSAGE_TOO_LARGE: at most 4"]]);
  const written = test.batches.filter(({ values }) => values.join("").length <= 4);
  assertEquals(written.flatMap(({ values }) => values), ["a", "b", "c", "d", "e"]);
  assertEquals(written.at(-1)!.baseSequence, 4, "a rejected record consumes no sequence number");
});

Deno.test("producer: records listed in recordErrors fail, and the rest of their batch is written", async () => {
  const { rejected, onRejected } = collectRejections();
  await using test = await startProducer({
    onRejected,
    outcome: ({ values }) => {
      const recordErrors = values.flatMap((value, batchIndex) =>
        value === "bad" ? [{ batchIndex, batchIndexErrorMessage: "no key" }] : []
      );
      const errorCode = recordErrors.length > 0 ? ErrorCode.INVALID_RECORD : 0;
      return { errorCode, recordErrors };
    },
  });
  for (const value of ["bad", "a", "bad", "b"]) await test.producer.send(record(value));
  await test.producer.flush();
  assertEquals(rejected, Array(2).fill(["bad", "INVALID_RECORD: no key"]));
  assertEquals(test.batches.at(-1), { partition: 0, baseSequence: 0, values: ["a", "b"] });
});

Deno.test("producer: a batch-level error fails the producer", async () => {
  const { rejected, onRejected } = collectRejections();
  await using test = await startProducer({
    onRejected,
    outcome: () => ({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }),
  });
  for (const value of ["a", "b"]) await test.producer.send(record(value));
  const error = await assertRejects(() => test.producer.flush(), KafkaError);
  assertEquals([error.errorName, rejected], ["TOPIC_AUTHORIZATION_FAILED", []]);
});

Deno.test("producer: keys determine the partition as in Kafka's Java client", async () => {
  await using test = await startProducer({ partitions: 5 });
  const keys = ["21", "foobar", "a-little-bit-long-string", "abc", ""];
  for (const key of keys) await test.producer.send(record(key, key));
  await test.producer.flush();
  const found = test.batches.flatMap(({ partition, values }) =>
    values.map((value) => [value, partition])
  );
  const expected = keys.map((key) => [key, partitionForKey(bytes(key), 5)]);
  assertEquals(found.toSorted(), expected.toSorted());
});

Deno.test("producer: records without a key stick to one partition until its batch is full", async () => {
  await using test = await startProducer({ partitions: 3 });
  const large = "x".repeat(300 * 1024);
  for (let i = 0; i < 5; i++) await test.producer.send(record(large));
  await test.producer.flush();
  const counts = test.batches.map(({ partition, values }) => [partition, values.length]);
  assertEquals(counts.toSorted(), [[0, 2], [1, 2], [2, 1]]);
});

Deno.test("producer: an explicit partition is used, and a nonexistent one is rejected", async () => {
  await using test = await startProducer({ partitions: 2 });
  assertEquals(test.producer.partitionCount, 2);
  await test.producer.send(record("a", "key"), 1);
  await test.producer.flush();
  assertEquals(test.batches.map(({ partition }) => partition), [1]);
  await assertRejects(() => test.producer.send(record("b"), 2), RangeError, "Invalid partition 2");
});

Deno.test("producer: only one batch per partition is in flight", async () => {
  const arrived: string[] = [];
  const gates = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const started = Promise.withResolvers<void>();
  await using test = await startProducer({
    outcome: async (_, attempt) => {
      arrived.push(`batch ${attempt}`);
      started.resolve();
      await gates[attempt - 1].promise;
      arrived.push(`response ${attempt}`);
      return {};
    },
  });
  const large = "x".repeat(600 * 1024);
  await test.producer.send(record(large));
  const second = test.producer.send(record(large));
  await started.promise;
  // These requests share the connection, so any batch sent earlier has arrived once they complete.
  for (let i = 0; i < 3; i++) await test.cluster.metadata(["t"]);
  assertEquals(arrived, ["batch 1"]);
  for (const gate of gates) gate.resolve();
  await second;
  await test.producer.flush();
  assertEquals(arrived, ["batch 1", "response 1", "batch 2", "response 2"]);
});

Deno.test("producer: batches use the configured compression", async () => {
  await using test = await startProducer({ compression: Compression.ZSTD });
  await test.producer.send(record("a"));
  await test.producer.flush();
  const [{ topicData }] = test.broker.requestsOf(Produce);
  const view = new BatchView(topicData[0].partitionData[0].records!);
  assertEquals(view.compression, Compression.ZSTD);
  assertEquals(test.batches[0].values, ["a"]);
});

Deno.test("producer: after a failed send, later batches are not sent", async () => {
  await using test = await startProducer({
    outcome: () => ({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }),
  });
  const large = "x".repeat(600 * 1024);
  await test.producer.send(record(large));
  await assertRejects(() => test.producer.send(record(large)), KafkaError);
  await assertRejects(() => test.producer.flush(), KafkaError);
  assertEquals(test.batches.length, 1);
});

Deno.test("producer: a failed batch from enqueue fails only its records, and a lost ID is replaced", async () => {
  await using test = await startProducer({
    linger: () => Promise.resolve(),
    batchRecordsMax: 2,
    outcome: (_, attempt) =>
      attempt === 2 ? { errorCode: ErrorCode.UNKNOWN_PRODUCER_ID } : { baseOffset: attempt * 10 },
  });
  const results: (RecordMetadata | Error)[] = [];
  for (const value of "abcde") {
    test.producer.enqueue(record(value), 0, (result) => results.push(result));
  }
  await test.producer.flush();
  assertEquals(
    results.map((result) => result instanceof Error ? "failed" : result.offset),
    [10, 11, "failed", "failed", 30],
  );
  assertEquals(test.batches.map(({ baseSequence }) => baseSequence), [0, 2, 0]);
  assertEquals(test.broker.requestsOf(InitProducerId).length, 2);
});

Deno.test("producer: partial batches are sent when the buffer is full", async () => {
  await using test = await startProducer({ partitions: 30 });
  const large = record("x".repeat(400 * 1024));
  for (let partition = 0; partition < 30; partition++) {
    await test.producer.send(large, partition);
    assert(!test.producer.isFull);
  }
  assert(test.deliveries.length > 0);
  await test.producer.flush();
  assertEquals(test.deliveries.length, 30);
});

Deno.test("producer: compressesOversized resends a record that is too large with gzip", async () => {
  await using test = await startProducer({
    compressesOversized: true,
    outcome: (_, attempt) => attempt === 1 ? { errorCode: ErrorCode.MESSAGE_TOO_LARGE } : {},
  });
  for (const value of ["x".repeat(1_600_000), "y"]) await test.producer.send(record(value));
  await test.producer.flush();
  const sent = test.broker.requestsOf(Produce).map(({ topicData }) => {
    const { compression, baseSequence } = new BatchView(topicData[0].partitionData[0].records!);
    return [compression, baseSequence];
  });
  assertEquals(sent, [[Compression.NONE, 0], [Compression.GZIP, 0], [Compression.NONE, 1]]);
});
