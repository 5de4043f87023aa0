/** The behavior that both backends share. */
import { assert, assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { seeds } from "../../../lib/testing/runs.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import type { StateDefinition, StateStorage } from "../model/stores.ts";
import { openLmdbStorage } from "./lmdb_storage.ts";
import { memoryStorage } from "./memory_storage.ts";
import { at, bytes, DEFINITION, text } from "./testing/fixtures.ts";
import { Model } from "./testing/model.ts";

const SEEDS = 3;
const STEPS = 800;

function test(
  name: string,
  run: (storage: StateStorage, clock: ManualClock) => Promise<void>,
): void {
  Deno.test(`memory state: ${name}`, async () => {
    const clock = new ManualClock();
    await run(memoryStorage("process", clock), clock);
  });
  Deno.test(`lmdb state: ${name}`, async () => {
    const clock = new ManualClock();
    await using directory = await TemporaryDirectory.create();
    const storage = await openLmdbStorage(directory.path, "shop", { clock, bootId: "boot" });
    try {
      await run(storage, clock);
    } finally {
      await storage.close();
    }
  });
}

async function writeTask(storage: StateStorage, taskId: string): Promise<void> {
  const state = await storage.open(taskId, DEFINITION);
  state.keyValue("table").put(bytes("k"), bytes("v"), 1);
  state.commit(at(5));
  await state.close();
}

async function isRetained(storage: StateStorage, definition: StateDefinition): Promise<boolean> {
  const state = await storage.open("0", definition);
  const hasEntry = state.keyValue("table").get(bytes("k")) !== undefined;
  assertEquals(state.positions, hasEntry ? at(5) : new Map());
  await state.close();
  return hasEntry;
}

test("random operations give the results of a model, and so does the changelog", async (storage) => {
  for (const seed of seeds(SEEDS)) {
    let state = await storage.open(`${seed}`, DEFINITION);
    const model = new Model(seed, state, async () => {
      await state.close();
      return state = await storage.open(`${seed}`, DEFINITION);
    });
    for (let step = 0; step < STEPS; step++) await model.step();
  }
});

test("a commit updates only the positions that it names, and clear deletes all", async (storage) => {
  const state = await storage.open("0", DEFINITION);
  state.commit(new Map([["a-0", 1], ["b-0", 2]]));
  state.commit(new Map([["b-0", 7]]));
  assertEquals(state.positions, new Map([["a-0", 1], ["b-0", 7]]));
  assertEquals(storage.localTasks(), new Map([["0", 8]]));
  state.clear();
  await state.close();
  assertEquals((await storage.open("0", DEFINITION)).positions, new Map());
});

test("the changelog has one record per entry, in a fixed format", async (storage) => {
  const state = await storage.open("0", DEFINITION);
  const windows = state.window("windows");
  const changes = () =>
    Array.from(
      state.changes("windows"),
      ({ key, value, timestamp }) => [key.toHex(), value && text(value), timestamp],
    );
  const key = "6b" + "0000000000000100" + "0000000000000002";
  windows.put(bytes("k"), 256, 2, bytes("old"), 10);
  windows.put(bytes("k"), 256, 2, bytes("new"), 11);
  windows.put(bytes("short-lived"), 1, 0, bytes("v"), 12);
  windows.expire(2);
  windows.setHeader(bytes("header"));
  assertEquals(changes().sort(), [[key, "new", 11], ["ff".repeat(16), "header", 12]]);
  state.commit(at(2));
  windows.expire(257);
  assertEquals(changes(), [[key, null, 11]]);
});

test("a key and a value of a megabyte are stored", async (storage) => {
  const state = await storage.open("0", DEFINITION);
  const large = new Uint8Array(2 ** 20);
  state.window("windows").put(large, 1, 0, large, 1);
  state.commit(at(1));
  const sizes = Array.from(
    state.window("windows").fetch(large, 0, 1),
    (e) => [e.key.length, e.value.length],
  );
  assertEquals(sizes, [[2 ** 20, 2 ** 20]]);
  state.window("windows").expire(2);
  state.commit(at(2));
  assertEquals([...state.window("windows").scan(0, Infinity)], []);
});

test("state is discarded if its identity or its stores changed", async (storage) => {
  const { stores } = DEFINITION;
  await writeTask(storage, "0");
  assert(await isRetained(storage, { ...DEFINITION, stores: stores.toReversed() }));
  assert(!await isRetained(storage, { ...DEFINITION, identity: "topic-id-2" }));
  await writeTask(storage, "0");
  assert(!await isRetained(storage, { ...DEFINITION, stores: [stores[0]] }));
});

test(
  "state is discarded if its last commit is too old, even if it was opened since",
  async (storage, clock) => {
    await writeTask(storage, "0");
    clock.advance(DEFINITION.ageMsMax);
    assert(await isRetained(storage, DEFINITION));
    clock.advance(1);
    assert(!await isRetained(storage, DEFINITION));
  },
);

test(
  "removeUnused deletes only tasks that have been closed long enough",
  async (storage, clock) => {
    await writeTask(storage, "0");
    await writeTask(storage, "open");
    await storage.open("open", DEFINITION);
    clock.advance(1);
    await writeTask(storage, "recent");
    clock.advance(999);
    await storage.removeUnused(1000);
    assertEquals(storage.localTasks(), new Map([["open", 5], ["recent", 5]]));
    assert(!await isRetained(storage, DEFINITION));
  },
);

test("a task can be opened while it is closing, but not while it is open", async (storage) => {
  const state = await storage.open("0", DEFINITION);
  state.commit(at(3));
  await assertRejects(() => storage.open("0", DEFINITION), Error, "already open");
  const [, reopened] = await Promise.all([state.close(), storage.open("0", DEFINITION)]);
  assertThrows(() => state.commit(at(4)), Error, "closed");
  await state.close();
  reopened.commit(new Map());
  assertEquals(reopened.positions, at(3));
});

test("invalid times, changelog keys and store names are rejected", async (storage) => {
  const state = await storage.open("0", DEFINITION);
  for (const time of [-1, 0.5, 2 ** 53, NaN]) {
    assertThrows(() => state.window("windows").put(bytes("k"), time, 0, null, 0), RangeError);
  }
  const change = { key: bytes("k"), value: null, timestamp: 0 };
  assertThrows(() => state.restore("windows", change), RangeError, "key of 1 bytes");
  assertThrows(() => state.window("table"), TypeError, "is a key-value store");
  assertThrows(() => state.keyValue("other"), Error, "table, windows");
});
