import { createTopic, TestBroker } from "../../../tests/support/test_broker.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { type Clock, systemClock } from "../../../lib/async/clock.ts";
import { produceRecords } from "../../../tests/support/topics.ts";
import { RecordTail, type TailChunk } from "./record_tail.ts";
import { storedBatches } from "../../../client/consumer/stored_records.ts";

/** Starts a node with the topic `orders`. `write` produces the given number of records to it. */
async function start() {
  const node = await TestBroker.start();
  await createTopic(await node.connect(), "orders");
  const client = node.broker.serviceHost.internalClient("test");
  const write = async (count: number) => {
    await produceRecords(
      client,
      "orders",
      Array(count).fill({ timestamp: 1, value: new Uint8Array(1) }),
    );
  };
  const dispose = async () => {
    client.close();
    await node[Symbol.asyncDispose]();
  };
  return { client, write, [Symbol.asyncDispose]: dispose };
}

function offsetsIn({ fetched, offset }: TailChunk): number[] {
  return [...storedBatches(fetched, offset)].flatMap(({ records }) =>
    records.map((record) => record.offset)
  );
}

/** Tails the topic up to offset `last`, awaiting `afterChunk` after each chunk. */
async function follow(
  node: Awaited<ReturnType<typeof start>>,
  last: number,
  clock: Clock,
  afterChunk: (seen: number) => Promise<void>,
) {
  const seen: number[] = [];
  let skipped = 0;
  const tail: RecordTail = new RecordTail({
    client: node.client,
    clock,
    topic: "orders",
    offsets: new Map([[0, 0]]),
    async take(chunk) {
      seen.push(...offsetsIn(chunk));
      skipped += chunk.skipped;
      if (seen.at(-1) === last) tail.close();
      await afterChunk(seen.length);
      return seen.at(-1)! + 1;
    },
  });
  await tail.run();
  return { seen, skipped };
}

Deno.test("tail: a slow subscriber that had caught up skips ahead and is notified of the gap", async () => {
  await using node = await start();
  await node.write(1);
  let clockOffsetMs = 0;
  const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() + clockOffsetMs };
  const { seen, skipped } = await follow(node, 30_001, clock, async (count) => {
    if (count === 1) await node.write(1); // The subscriber has now caught up once.
    if (count !== 2) return;
    await node.write(30_000);
    clockOffsetMs += 60_000;
  });
  assert(skipped > 10_000, String(skipped));
  assertEquals(seen.length + skipped, 30_002);
});

Deno.test("tail: a slow subscriber that has not caught up yet skips nothing", async () => {
  await using node = await start();
  await node.write(30_000);
  let clockOffsetMs = 0;
  const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() + clockOffsetMs };
  const { seen, skipped } = await follow(node, 29_999, clock, () => {
    clockOffsetMs += 60_000;
    return Promise.resolve();
  });
  assertEquals([seen.length, skipped], [30_000, 0]);
});
