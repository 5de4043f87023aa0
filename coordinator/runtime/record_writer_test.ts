import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { loaded, watched } from "./testing/loaded_runtime.ts";
import { type Entry, set } from "./testing/register_shard.ts";

const entries = (count: number, valueBytes: number): Entry[] =>
  Array.from({ length: count }, (_, i) => ({ name: `${i}`.padEnd(valueBytes), value: i }));

/** Returns a nearly incompressible entry of the given size. */
function randomEntry(bytes: number): Entry {
  const random = new SeededRandom(bytes);
  return { name: String.fromCharCode(...random.bytes(bytes).map((byte) => byte & 0x7f)), value: 1 };
}

Deno.test("runtime: a burst of commands shares one append", async () => {
  const { runtime, environment, log } = await loaded();
  const results = Array.from({ length: 50 }, (_, i) => runtime.write(set("a", i)));
  assertEquals(log.batches.length, 0);
  await environment.settle();
  assertEquals(await Promise.all(results), [undefined, ...Array.from({ length: 49 }, (_, i) => i)]);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [50]);
});

Deno.test("runtime: with a linger time, several event loop iterations share one append", async () => {
  const { runtime, environment, log } = await loaded();
  environment.lingerMs = 10;
  const results = [];
  for (let i = 0; i < 3; i++) {
    results.push(runtime.write(set("a", i)));
    await environment.settle();
  }
  assertEquals(log.batches.length, 0);
  environment.clock.advance(10);
  await Promise.all(results);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [3]);
});

Deno.test("runtime: a burst that exceeds the batch size is split between commands", async () => {
  const { runtime, environment, log } = await loaded();
  const write = () => runtime.write(() => ({ records: entries(4, 1000), response: null }));
  const results = [write(), write(), write(), write()];
  await environment.settle();
  await Promise.all(results);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [8, 8]);
  assert(log.batches.every(({ length }) => length <= log.batchBytesMax));
});

Deno.test("runtime: records that fit in no batch are rejected before the state changes", async () => {
  const { runtime, environment, log, shard, failed } = await loaded();
  const errors: unknown[] = [];
  const command = () => ({
    records: entries(20, 1000),
    response: null,
    onCommitted: (error: unknown) => errors.push(error),
  });
  const error = await assertRejects(() => runtime.write(command), KafkaError);
  assertEquals([error.errorName, errors], ["MESSAGE_TOO_LARGE", [error]]);
  await environment.settle();
  assertEquals([shard.values.size, log.endOffset, failed.length], [0, 0, 0]);
});

for (const [name, codec] of Object.entries(Compression)) {
  if (codec === Compression.NONE) continue;
  Deno.test(`runtime: with ${name}, the size limit applies after compression`, async () => {
    const { runtime, environment, log, shard } = await loaded();
    environment.codec = codec;
    const before = runtime.write(set("a", 1));
    const large = runtime.write(() => ({ records: entries(50, 1000), response: "done" }));
    await environment.settle();
    assertEquals([await before, await large], [undefined, "done"]);
    assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [1, 50]);
    assert(log.batches.every(({ length }) => length <= log.batchBytesMax));
    assertEquals((await loaded(log)).shard.replayed, shard.replayed);
  });

  Deno.test(`runtime: with ${name}, oversized incompressible records are rejected without an unload`, async () => {
    const { runtime, environment, log, shard, failed } = await loaded();
    environment.codec = codec;
    const results = [9000, 9900, 9990, 12_000].map((bytes) =>
      watched(runtime.write(() => ({ records: [randomEntry(bytes)], response: "done" })))
    );
    const after = watched(runtime.write(set("a", 1)));
    await environment.settle();
    assertEquals([results[0].value, results[3].error], ["done", "MESSAGE_TOO_LARGE"]);
    assertEquals([after.error, failed.length], [undefined, 0]);
    assertEquals(shard.values.size, log.endOffset);
  });
}

Deno.test("runtime: non-atomic records are split across batches", async () => {
  const { runtime, environment, log } = await loaded();
  const result = runtime.write(() => ({
    records: entries(20, 1000),
    response: "done",
    nonAtomic: true,
  }));
  await environment.settle();
  assertEquals(await result, "done");
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [9, 9, 2]);
});

Deno.test("runtime: a command without records succeeds below the minimum ISR", async () => {
  const { runtime, log } = await loaded();
  log.isWritable = false;
  const command = () => ({ records: [], response: 1 });
  assertEquals(await runtime.write(command), 1);
  assertEquals(
    await runtime.writeTransactional({ producerId: 7, producerEpoch: 0 }, null, command),
    1,
  );
});

Deno.test("runtime: the linger time starts with the first record of a batch, and 0 disables it", async () => {
  const { runtime, environment, log } = await loaded();
  environment.lingerMs = 0;
  watched(runtime.write(set("a", 1)));
  await environment.settle();
  environment.lingerMs = 10;
  for (const endOffset of [1, 3, 3, 5]) {
    watched(runtime.write(set("a", 1)));
    environment.clock.advance(5);
    assertEquals(log.endOffset, endOffset);
  }
});

Deno.test("runtime: the state is discarded if the log has records that it has not replayed", async () => {
  const { runtime, environment, log, failed } = await loaded();
  log.autoCommit = false;
  log.append(buildBatch([{ timestamp: 0 }]));
  const result = watched(runtime.write(set("a", 1)));
  await environment.settle();
  assertEquals([result.error, failed.length], ["UNKNOWN_SERVER_ERROR", 1]);
});

Deno.test("runtime: a transactional batch has base sequence 0, which Kafka's cleaner requires", async () => {
  const { runtime, log } = await loaded();
  await runtime.writeTransactional({ producerId: 7, producerEpoch: 0 }, null, set("a", 1));
  assertEquals(log.batches.map((batch) => new BatchView(batch).baseSequence), [0]);
});
