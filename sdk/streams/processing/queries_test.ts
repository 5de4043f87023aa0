import { partitionForKey } from "../../../client/producer/partitioner.ts";
import { assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import type { Store } from "../api.d.ts";
import { codec, hopping, NotAvailableError, topic, Topology } from "../mod.ts";
import type { StorePlan, SubtopologyPlan } from "../model/plan.ts";
import type { TaskState } from "../model/stores.ts";
import { memoryTaskState } from "../state/memory_storage.ts";
import { createQueries } from "./queries.ts";

const input = topic("in", codec.string, codec.string);
const handle: Store<string, string> = { storeName: "s", key: codec.string, value: codec.string };
const plan = { ...handle, name: "s", kind: "keyValue", topic: "app-s-changelog" } as StorePlan;
const { encode } = codec.string;

/** A key of each of the three partitions. */
const KEYS = [0, 1, 2].map((partition) =>
  [..."abcdefghijklmnop"].find((key) => partitionForKey(encode(key), 3) === partition)!
);

function committed(partition: number): TaskState {
  const state = memoryTaskState([plan]);
  state.keyValue("s").put(encode(KEYS[partition]), encode("committed"), 0);
  state.commit(new Map());
  return state;
}

/** A local partition without a state is being restored. */
function queryOf(local: Map<number, TaskState | undefined>) {
  const subtopology = { stores: [plan] } as Partial<SubtopologyPlan> as SubtopologyPlan;
  return createQueries(
    { applicationId: "app", subtopologies: [subtopology], globalTables: [], definitions: [] },
    {
      codecs: (use) => use,
      partitionCount: () => 3,
      localPartitions: () => [...local.keys()],
      state: (_, partition) => local.get(partition),
      owner: (_, partition) => ({ partition, isLocal: local.has(partition), address: "b:80" }),
    },
  ).query(handle);
}

Deno.test("queries: uncommitted writes are not visible", async () => {
  const state = committed(0);
  state.keyValue("s").put(encode(KEYS[0]), encode("pending"), 1);
  const query = queryOf(new Map([[0, state]]));
  assertEquals(await query.get(KEYS[0]), "committed");
  assertEquals(await Array.fromAsync(query.entries()), [[KEYS[0], "committed"]]);
});

Deno.test("queries: a partition that is restoring or remote is not available", async () => {
  const query = queryOf(new Map([[0, committed(0)], [1, undefined]]));
  await assertRejects(() => query.get(KEYS[1]), NotAvailableError, "is being restored");
  const error = await assertRejects(() => query.get(KEYS[2]), NotAvailableError, "at b:80");
  const owner = { partition: 2, isLocal: false, address: "b:80" };
  assertEquals([error.owner, query.ownerOf(KEYS[2])], [owner, owner]);
  const entries = query.entries()[Symbol.asyncIterator]();
  await assertRejects(() => entries.next(), NotAvailableError, "Partition 1");
});

Deno.test("queries: entries fails if a partition is reopened during the iteration", async () => {
  const local = new Map([[0, committed(0)], [1, committed(1)]]);
  const entries = queryOf(local).entries()[Symbol.asyncIterator]();
  assertEquals((await entries.next()).value, [KEYS[0], "committed"]);
  local.set(1, committed(1));
  await assertRejects(() => entries.next(), NotAvailableError, "Partition 1");
});

Deno.test("queries: a window query selects by time, and rejects invalid arguments", async () => {
  const app = new Topology("app");
  const stream = app.stream(input);
  const counts = stream.window(hopping({ size: 10, advance: 5, grace: 0, keep: 10 })).count("n");
  const test = app.test();
  for (const timestamp of [6, 12]) await test.send(input, "k", "v", { timestamp });
  const query = test.query(counts);
  const found = await Promise.all([-1, 4, 9.5, 12, 20].map((at) => query.get("k", { at })));
  assertEquals(found, [undefined, 1, 2, 1, undefined]);
  assertEquals(await query.windows("k", { from: 14, to: 14 }), [
    [{ start: 5, end: 15 }, 2],
    [{ start: 10, end: 20 }, 1],
  ]);
  assertEquals(await query.windows("k", { from: 9, to: 8 }), []);
  await assertRejects(() => query.get("k", { at: NaN }), TypeError, "Invalid at NaN");
  await assertRejects(() => query.windows(null as never), TypeError, "no null keys");
  assertThrows(() => test.query(stream as never), TypeError, 'can be queried are: "n"');
  await test.advanceStreamTime(8);
  assertEquals((await query.windows("k")).map(([{ start }]) => start), [5, 10]);
});
