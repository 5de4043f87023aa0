import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { ClusterClient } from "../cluster.ts";
import {
  decodeRecords,
  EARLIEST,
  fetchPartitions,
  listOffsets,
  resolvePosition,
  type StartPosition,
} from "./reader.ts";
import { fetchRecords } from "../../tests/support/fetch_records.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { FakeCluster } from "../testing/fake_groups.ts";

const TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAQA";

/** Starts a broker with a single-partition topic that contains the given bytes. */
function startBroker({ records = new Uint8Array(0), errorCode = 0, start = 0, end = 0 }) {
  const broker = FakeBroker.listen();
  broker
    .on(Metadata, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port }],
      topics: [{
        name: "t",
        topicId: TOPIC_ID,
        partitions: [{ partitionIndex: 0, leaderId: 1 }],
      }],
    }))
    .on(ListOffsets, ({ topics: [{ name, partitions: [{ timestamp }] }] }) => {
      // Each record's timestamp equals its offset.
      const special = new Map([[-1, end], [-2, start]]);
      const offset = special.get(timestamp) ?? (timestamp < end ? timestamp : -1);
      return { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }] };
    })
    .on(Fetch, () => ({
      responses: [{
        topicId: TOPIC_ID,
        partitions: [{ partitionIndex: 0, errorCode, highWatermark: end, records }],
      }],
    }));
  const cluster = new ClusterClient({ bootstrapServers: broker.address });
  return {
    broker,
    cluster,
    fetch: (offset: number) => fetchRecords(cluster, "t", 0, offset),
    async [Symbol.asyncDispose]() {
      cluster.close();
      await broker[Symbol.asyncDispose]();
    },
  };
}

function batch(baseOffset: number, values: readonly string[], options = {}): Uint8Array {
  const inputs = values.map((value) => ({
    timestamp: 1_700_000_000_000,
    value: new TextEncoder().encode(value),
  }));
  return buildBatch(inputs, { baseOffset, ...options });
}

function concat(...parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

const values = ({ records }: { records: readonly { value: Uint8Array | null }[] }) =>
  records.map(({ value }) => new TextDecoder().decode(value!));

Deno.test("reader: resolvePosition() handles both ends, absolute and relative offsets, and timestamps", async () => {
  await using test = startBroker({ start: 10, end: 50 });
  const resolve = (position: StartPosition) => resolvePosition(test.cluster, "t", 0, position);
  assertEquals(await resolve("beginning"), 10);
  assertEquals(await resolve("end"), 50);
  assertEquals(await resolve({ offset: 30 }), 30);
  assertEquals(await resolve({ offset: 0 }), 0);
  assertEquals(await resolve({ offset: -5 }), 45);
  assertEquals(await resolve({ offset: -500 }), 10, "clamped to the log start offset");
  assertEquals(await resolve({ timestamp: 33 }), 33);
  assertEquals(
    await resolve({ timestamp: 99 }),
    50,
    "a timestamp after the last record resolves to the end",
  );
});

Deno.test("reader: returns compressed and uncompressed records in order from the requested offset", async () => {
  const records = concat(
    batch(0, ["a", "b", "c"], { compression: Compression.GZIP }),
    batch(3, ["d"]),
    batch(7, ["e", "f"], { compression: Compression.LZ4 }),
  );
  await using test = startBroker({ records, end: 9 });
  const read = await test.fetch(2);
  assertEquals(values(read), ["c", "d", "e", "f"]);
  assertEquals(read.records.map(({ offset }) => offset), [2, 3, 7, 8]);
  assertEquals([read.nextOffset, read.highWatermark], [9, 9]);
  const [{ topics: [{ topicId, partitions }] }] = test.broker.requestsOf(Fetch);
  assertEquals([topicId, partitions[0].fetchOffset], [TOPIC_ID, 2]);
});

Deno.test("reader: a truncated last batch is left for the next fetch", async () => {
  const records = concat(batch(0, ["a"]), batch(1, ["b"]).subarray(0, 65));
  await using test = startBroker({ records, end: 2 });
  const read = await test.fetch(0);
  assertEquals([values(read), read.nextOffset], [["a"], 1]);
});

Deno.test("reader: control batches are skipped, and the next offset advances past them", async () => {
  const records = concat(batch(0, ["a"]), batch(1, ["commit"], { control: true }));
  await using test = startBroker({ records, end: 2 });
  const read = await test.fetch(0);
  assertEquals([values(read), read.nextOffset], [["a"], 2]);
});

Deno.test("reader: an empty fetch leaves the offset unchanged", async () => {
  await using test = startBroker({ end: 4 });
  const read = await test.fetch(4);
  assertEquals([read.records, read.nextOffset], [[], 4]);
});

Deno.test("reader: an out-of-range error names the offset and the partition", async () => {
  await using test = startBroker({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
  const error = await assertRejects(() => test.fetch(77), KafkaError);
  assertEquals(error.errorName, "OFFSET_OUT_OF_RANGE");
  assert(error.message.includes("offset 77 is out of range for partition t-0"), error.message);
});

Deno.test("reader: partitions are fetched with one request per leader", async () => {
  await using first = FakeBroker.listen();
  await using second = FakeBroker.listen();
  const brokers = [first, second];
  const leaders = [0, 1, 0];
  for (const broker of brokers) {
    broker
      .on(Metadata, () => ({
        brokers: brokers.map(({ port }, nodeId) => ({ nodeId, host: "127.0.0.1", port })),
        topics: [{
          name: "t",
          topicId: TOPIC_ID,
          partitions: leaders.map((leaderId, partitionIndex) => ({ partitionIndex, leaderId })),
        }],
      }))
      .on(Fetch, ({ topics: [{ partitions }] }) => ({
        responses: [{
          topicId: TOPIC_ID,
          partitions: partitions.map(({ partition, fetchOffset }) => ({
            partitionIndex: partition,
            highWatermark: fetchOffset + 1,
            records: batch(fetchOffset, [`of ${partition}`]),
          })),
        }],
      }));
  }
  const cluster = new ClusterClient({ bootstrapServers: first.address });
  const fetched = await fetchPartitions(cluster, "t", new Map([[0, 5], [1, 6], [2, 7]]));
  cluster.close();
  const results = [...fetched].map((
    [partition, each],
  ) => [partition, ...values(each), each.nextOffset]);
  assertEquals(results.toSorted(), [[0, "of 0", 6], [1, "of 1", 7], [2, "of 2", 8]]);
  const requested = brokers.map((broker) =>
    broker.requestsOf(Fetch).map(({ topics: [{ partitions }] }) =>
      partitions.map(({ partition }) => partition)
    )
  );
  assertEquals(requested, [[[0, 2]], [[1]]]);
});

Deno.test("reader: listOffsets() sends one request per leader", async () => {
  await using fake = new FakeCluster({
    brokerCount: 2,
    topics: {
      t: [{ start: 1, end: 4 }, { start: 2, end: 5, leader: 1 }, { start: 3, end: 6 }],
    },
  });
  using cluster = new ClusterClient({ bootstrapServers: fake.address });
  const starts = await listOffsets(cluster, "t", [0, 1, 2], EARLIEST);
  assertEquals([...starts].sort(), [[0, 1], [1, 2], [2, 3]]);
  const late = await listOffsets(cluster, "t", [0, 2], 5);
  assertEquals([...late], [[0, -1], [2, 5]]);
  assertEquals(fake.brokers.map((broker) => broker.requestsOf(ListOffsets).length), [2, 1]);
});

Deno.test("decodeRecords: a batch with an invalid CRC is rejected", async () => {
  const bytes = buildBatch([{ value: new Uint8Array([1, 2, 3]), timestamp: 0 }]);
  const batches = { bytes, aborted: [], highWatermark: 1, lastStableOffset: 1, logStartOffset: 0 };
  assertEquals((await decodeRecords(batches, 0)).records.length, 1);
  bytes[bytes.length - 2] ^= 1;
  const error = await assertRejects(() => decodeRecords(batches, 0), KafkaError);
  assertEquals(error.code, ErrorCode.CORRUPT_MESSAGE);
});
