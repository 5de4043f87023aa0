import { assert, assertEquals, assertNotEquals } from "../../testing/assert.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { SeededRandom } from "../../testing/seeded_random.ts";
import { MemoryStore } from "./memory_store.ts";
import { assertFails, STORE_CASES, utf8 } from "./store_suite.ts";

function setUp(seed = 1) {
  const clock = new ManualClock();
  const memory = new MemoryStore(clock, new SeededRandom(seed));
  return { clock, memory, store: memory.connect(undefined, "node-1") };
}

for (const [name, run] of Object.entries(STORE_CASES)) {
  Deno.test(`memory store: ${name}`, () => {
    const { memory } = setUp();
    return run({ connect: (observer) => memory.connect(observer) });
  });
}

Deno.test("memory store: a failed write takes effect never, immediately or later", async () => {
  const { clock, memory, store } = setUp();
  memory.intercept = ({ key }) =>
    key === "never"
      ? { failBefore: "unavailable" }
      : key === "now"
      ? { failAfter: true }
      : { applyLater: 50 };
  for (const key of ["never", "now", "later"]) {
    await assertFails(store.put(key, utf8("x")), "unavailable");
  }
  assertEquals(memory.keys(), ["now"]);
  clock.advance(50);
  assertEquals(memory.keys(), ["later", "now"]);
  assertEquals(memory.counts.PUT, 3);
});

Deno.test("memory store: a held write takes effect on release, even after close()", async () => {
  const { memory, store } = setUp();
  const before = memory.hold(({ key, client }) => key === "a" && client === "node-1");
  const after = memory.hold(({ key }) => key === "b", "after");
  const writes = ["a", "b"].map((key) => assertFails(store.put(key, utf8("x")), "unavailable"));
  await Promise.all([before.reached, after.reached]);
  assertEquals(memory.keys(), ["b"]);
  store.close();
  await Promise.all(writes);
  before.release();
  await memory.connect().get("b");
  assertEquals(memory.keys(), ["a", "b"]);
});

Deno.test("memory store: outages, delays and corrupt reads leave the object intact", async () => {
  const { clock, memory, store } = setUp();
  await store.put("a", Uint8Array.of(1, 2));
  memory.isDown = true;
  await assertFails(store.delete(["a"]), "unavailable");
  memory.isDown = false;
  memory.once(() => true, { delayMs: 10, corrupt: 1 });
  const delayed = store.get("a");
  assertEquals((await store.get("a"))?.bytes, Uint8Array.of(1, 2));
  clock.advance(10);
  assertEquals((await delayed)?.bytes, Uint8Array.of(1, 0xfd));
});

Deno.test("memory store: random faults depend only on the seed", async () => {
  const outcomes = async (seed: number) => {
    const { memory, store } = setUp(seed);
    memory.faultRates = { failBefore: 0.2, failAfter: 0.2, applyLater: 0.2 };
    const writes = Array.from({ length: 50 }, (_, index) => store.put(`${index}`, utf8("x")));
    const statuses = (await Promise.allSettled(writes)).map(({ status }) => status);
    assert(statuses.includes("rejected") && statuses.includes("fulfilled"));
    return [statuses, memory.keys()];
  };
  assertEquals(await outcomes(1), await outcomes(1));
  assertNotEquals(await outcomes(1), await outcomes(2));
});
