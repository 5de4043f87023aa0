import {
  configResourceKey,
  ConfigResourceType,
  EMPTY_IMAGE,
} from "../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import type { SchemaValidator } from "../../protocol/records/schema_validator.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { batchOf, NAMED_VERSION } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { PartitionRecords } from "./partition_records.ts";
import { BatchPool } from "./pool/batch_pool.ts";
import { InProcessExecutor } from "./pool/in_process_executor.ts";
import { ValidatedTopics } from "./validated_topics.ts";

/** Returns a validated topic and compressed batches for 12 of its partitions. */
function setUp(rejections: SchemaValidator["rejections"]) {
  const clock = new ManualClock();
  const batchPool = new BatchPool(new InProcessExecutor(), KEYLESS, clock);
  const topics = new ValidatedTopics({
    config: new BrokerConfig(new Map()),
    clock,
    scheduler: new Scheduler(clock, queueMicrotask),
    batchPool,
    open: () => Promise.resolve({ accepts: () => false, rejections }),
  });
  const key = configResourceKey(ConfigResourceType.TOPIC, "t");
  const configs = new Map([[key, new Map([["confluent.value.schema.validation", "true"]])]]);
  topics.onImage({ ...EMPTY_IMAGE, configs }, { configs: new Set([key]) });
  const records = buildBatch([{ timestamp: 0, key: null, value: Uint8Array.of(0, 0, 0, 0, 1) }], {
    compression: Compression.GZIP,
  });
  const requested = Array.from({ length: 12 }, (_, index): PartitionRecords => ({
    topic: "t",
    topicId: ZERO_UUID,
    index,
    records,
    isTransactional: false,
    rejection: ErrorCode.NONE,
    task: null,
  }));
  return { clock, batchPool, topics, requested };
}

Deno.test("schema validation: a batch that waits for the registry does not delay other reads", async () => {
  const registry = Promise.withResolvers<void>();
  let passes = 0;
  const { clock, batchPool, topics, requested } = setUp(async (scan) => {
    const pass = function* () {
      passes++;
      yield;
    };
    await scan(pass);
    await registry.promise;
    await scan(pass);
    return [];
  });
  const verifying = topics.verify(requested);
  await waitUntil(() => passes === requested.length);
  const batch = new BatchView(requested[0].records);
  const countRecords = () =>
    batchPool.withDecompressed(batch, (read) => Promise.resolve(read.recordCount));
  assertEquals(await countRecords(), 1);
  clock.advance(10_000);
  assertEquals((await verifying).size, requested.length);
  registry.resolve();
  for (const _ of requested) await countRecords();
  assertEquals(passes, requested.length, "a lookup that has timed out does not read again");
});

Deno.test("schema validation: the lookup timeout applies once per request, not per partition", async () => {
  const { clock, topics, requested } = setUp(() => new Promise(() => {}));
  assertEquals(topics.needsLookup(requested), true);

  const verifying = topics.verify(requested);
  clock.advance(10_000);
  const rejected = await verifying;
  const codes = requested.map((each) => {
    const verdict = rejected.get(each)!;
    return "rejection" in verdict && verdict.rejection;
  });
  assertEquals(codes, requested.map(() => ErrorCode.NOT_ENOUGH_REPLICAS));
});

Deno.test("schema validation: pipelined requests look up schemas concurrently and append in order", async () => {
  const all = Promise.withResolvers<void>();
  let lookups = 0;
  const validator = {
    accepts: () => false,
    async rejections() {
      if (++lookups === 3) all.resolve();
      await all.promise;
      return [];
    },
  };
  await using node = await TestBroker.start({}, {
    openSchemaValidator: () => Promise.resolve(validator),
  });
  const client = await node.connect();
  await createTopic(client, "t", { configs: { "confluent.value.schema.validation": "true" } });
  for (const value of ["a", "b", "c"]) {
    const partitionData = [{ index: 0, records: batchOf([value]) }];
    const topicData = [{ name: "t", partitionData }];
    await client.send(Produce, NAMED_VERSION, { acks: 1, timeoutMs: 10_000, topicData });
  }
  for (const offset of [0, 1, 2]) {
    const { body: { responses } } = await client.receive(Produce, NAMED_VERSION);
    const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
    assertEquals([errorCode, baseOffset], [ErrorCode.NONE, offset]);
  }
});
