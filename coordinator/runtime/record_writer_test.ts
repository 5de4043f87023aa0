import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { loaded, watched } from "./testing/loaded_runtime.ts";
import { type Entry, set } from "./testing/register_shard.ts";

const entries = (count: number, valueBytes: number): Entry[] =>
  Array.from({ length: count }, (_, i) => ({ name: `${i}`.padEnd(valueBytes), value: i }));

/** An entry of so many bytes that no codec makes much smaller. */
function randomEntry(bytes: number): Entry {
  const random = new SeededRandom(bytes);
  return { name: String.fromCharCode(...random.bytes(bytes).map((byte) => byte & 0x7f)), value: 1 };
}

Deno.test("runtime: a burst of commands shares one append", async () => {
  const { runtime, environment, log } = await loaded();
  const answers = Array.from({ length: 50 }, (_, i) => runtime.write(set("a", i)));
  assertEquals(log.batches.length, 0);
  await environment.settle();
  assertEquals(await Promise.all(answers), [undefined, ...Array.from({ length: 49 }, (_, i) => i)]);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [50]);
});

Deno.test("runtime: with a linger time, several turns share an append", async () => {
  const { runtime, environment, log } = await loaded();
  environment.lingerMs = 10;
  const answers = [];
  for (let i = 0; i < 3; i++) {
    answers.push(runtime.write(set("a", i)));
    await environment.settle();
  }
  assertEquals(log.batches.length, 0);
  environment.clock.advance(10);
  await Promise.all(answers);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [3]);
});

Deno.test("runtime: a burst beyond the largest batch is appended in several, no command torn", async () => {
  const { runtime, environment, log } = await loaded();
  const write = () => runtime.write(() => ({ records: entries(4, 1000), response: null }));
  const answers = [write(), write(), write(), write()];
  await environment.settle();
  await Promise.all(answers);
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [8, 8]);
  assert(log.batches.every(({ length }) => length <= log.batchBytesMax));
});

Deno.test("runtime: what no batch can hold is refused before anything is changed", async () => {
  const { runtime, environment, log, shard, failed } = await loaded();
  const told: unknown[] = [];
  const command = () => ({
    records: entries(20, 1000),
    response: null,
    onCommitted: (error: unknown) => told.push(error),
  });
  const error = await assertRejects(() => runtime.write(command), KafkaError);
  assertEquals([error.errorName, told], ["MESSAGE_TOO_LARGE", [error]]);
  await environment.settle();
  assertEquals([shard.values.size, log.endOffset, failed.length], [0, 0, 0]);
});

for (const [name, codec] of Object.entries(Compression)) {
  if (codec === Compression.NONE) continue;
  Deno.test(`runtime: with ${name}, records count for what they are compressed`, async () => {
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

  Deno.test(`runtime: with ${name}, what cannot be made smaller is refused and nothing is lost`, async () => {
    const { runtime, environment, log, shard, failed } = await loaded();
    environment.codec = codec;
    const answers = [9000, 9900, 9990, 12_000].map((bytes) =>
      watched(runtime.write(() => ({ records: [randomEntry(bytes)], response: "done" })))
    );
    const after = watched(runtime.write(set("a", 1)));
    await environment.settle();
    assertEquals([answers[0].value, answers[3].error], ["done", "MESSAGE_TOO_LARGE"]);
    assertEquals([after.error, failed.length], [undefined, 0]);
    assertEquals(shard.values.size, log.endOffset);
  });
}

Deno.test("runtime: separable records go into as many batches as they need", async () => {
  const { runtime, environment, log } = await loaded();
  const answer = runtime.write(() => ({
    records: entries(20, 1000),
    response: "done",
    separable: true,
  }));
  await environment.settle();
  assertEquals(await answer, "done");
  assertEquals(log.batches.map((batch) => new BatchView(batch).recordCount), [9, 9, 2]);
});
