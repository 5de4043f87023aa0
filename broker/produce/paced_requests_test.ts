/** Produce and Fetch requests with many partitions yield to the event loop. */
import { Partition } from "../../cluster/replicas/partition.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import {
  batchOf,
  fetchPartitions,
  NAMED_VERSION,
  valuesIn,
} from "../../tests/support/wire_records.ts";
import { LogSlice } from "../../storage/log/log_slice.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";

const INDEXES = Array.from({ length: 100 }, (_, index) => index);
const ALL = INDEXES.map((partition) => ({ topic: "t", partition }));

/** A node on which each call of a partition's method takes one virtual millisecond. */
async function slowNode(
  method: "append" | "read",
  onCall: (partition: Partition) => void = () => {},
) {
  let workedMs = 0;
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + workedMs };
  const node = await TestBroker.start({}, { clock, files: new MemoryFiles() });
  const client = await node.connect();
  await createTopic(client, "t", { partitions: INDEXES.length });
  const calls = { withoutYield: 0, mostWithoutYield: 0 };
  const undo = patchMethod(Partition, method, (original) =>
    function (...args) {
      workedMs++;
      if (calls.withoutYield++ === 0) queueMicrotask(() => calls.withoutYield = 0);
      calls.mostWithoutYield = Math.max(calls.mostWithoutYield, calls.withoutYield);
      onCall(this);
      return Reflect.apply(original, this, args);
    })();
  return {
    client,
    calls,
    work: (ms: number) => workedMs += ms,
    async [Symbol.asyncDispose]() {
      undo();
      await node[Symbol.asyncDispose]();
    },
  };
}

Deno.test("paced produce: a large request yields, and later requests do not overtake it", async () => {
  await using slow = await slowNode("append");
  const { client } = slow;
  const partitionData = INDEXES.map((index) => ({ index, records: batchOf([`first ${index}`]) }));
  const last = INDEXES.length - 1;
  const requests = [partitionData, [{ index: last, records: batchOf(["second"]) }]];
  for (const partitionData of requests) {
    const topicData = [{ name: "t", partitionData }];
    await client.send(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 10_000, topicData });
  }
  for (const _ of requests) await client.receive(Produce, NAMED_VERSION);
  assert(slow.calls.mostWithoutYield < 20, `${slow.calls.mostWithoutYield} appends in a row`);
  assertEquals(
    (await fetchPartitions(client, ALL)).map(({ records }) => valuesIn(records)),
    INDEXES.map((index) => index === last ? [`first ${index}`, "second"] : [`first ${index}`]),
  );
});

Deno.test("paced fetch: a large request yields, and does not miss a write to a partition it has read", async () => {
  let first: Partition | undefined;
  await using slow = await slowNode("read", (partition) => {
    first ??= partition;
    if (partition.index !== 20 || first.log.logEndOffset > 0) return;
    first.append(batchOf(["meanwhile"]), "client", 1);
  });
  const [{ records }] = await fetchPartitions(slow.client, ALL, { maxWaitMs: 30_000 });
  assertEquals(valuesIn(records), ["meanwhile"]);
  assert(slow.calls.mostWithoutYield < 20, `${slow.calls.mostWithoutYield} reads in a row`);
});

Deno.test("paced fetch: copying the records of many partitions into the response yields", async () => {
  await using slow = await slowNode("append");
  const partitionData = INDEXES.map((index) => ({ index, records: batchOf([`${index}`]) }));
  const topicData = [{ name: "t", partitionData }];
  await slow.client.request(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 10_000, topicData });
  let copies = 0;
  let copiesBeforeTimer = 0;
  const undo = patchMethod(
    LogSlice,
    "copyTo",
    (copyTo) =>
      function (target: Uint8Array, from: number) {
        if (copies++ === 0) setTimeout(() => copiesBeforeTimer = copies);
        slow.work(1);
        return copyTo.call(this, target, from);
      },
  )();
  try {
    const partitions = await fetchPartitions(slow.client, ALL);
    assertEquals(partitions.map(({ records }) => valuesIn(records)), INDEXES.map((i) => [`${i}`]));
  } finally {
    undo();
  }
  assert(0 < copiesBeforeTimer && copiesBeforeTimer < INDEXES.length, `${copiesBeforeTimer}`);
});
