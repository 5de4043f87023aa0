import { assert, assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { afterForcedIoPoll, afterIoPoll, inNextIteration } from "./clock.ts";
import { SLICE_MS_MAX, TimeSlicer } from "./time_slicer.ts";

async function settle(): Promise<void> {
  for (let i = 0; i < 10; i++) await new Promise<void>(inNextIteration);
}

/** Each task takes half a slice, in a microtask after its turn has come. */
function setUp() {
  const clock = new ManualClock(0);
  const slicer = new TimeSlicer(clock, (run) => afterIoPoll(clock, run));
  const finished: number[] = [];
  const task = async (id: number) => {
    await slicer.acquire();
    await Promise.resolve();
    clock.jump(SLICE_MS_MAX / 2);
    finished.push(id);
  };
  return { clock, finished, task };
}

Deno.test("TimeSlicer: a burst runs in order, one slice per poll", async () => {
  const { clock, finished, task } = setUp();
  for (let id = 0; id < 5; id++) void task(id);
  for (const expected of [[0, 1], [2, 3], [4]]) {
    await settle();
    assertEquals(finished.splice(0), expected);
    clock.advance(0);
  }
});

Deno.test("TimeSlicer: consecutive tasks wait for a poll only if there is no pause between them", async () => {
  for (const [pauseMs, expected] of [[SLICE_MS_MAX, 5], [0, 2]]) {
    const { clock, finished, task } = setUp();
    for (let id = 0; id < 5; id++) {
      void task(id);
      await settle();
      clock.jump(pauseMs);
    }
    assertEquals(finished.length, expected);
  }
});

Deno.test("afterForcedIoPoll(): the runtime reads its sockets first", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  using client = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
  using server = await listener.accept();
  let isRead = false;
  const read = server.read(new Uint8Array(1)).then(() => isRead = true);
  await client.write(Uint8Array.of(1));
  // The read completes in a tick after the poll, so one more round is allowed.
  for (let i = 0; i < 2; i++) await new Promise<void>(afterForcedIoPoll);
  // Only Linux delivers loopback data before the write returns.
  assert(isRead || Deno.build.os !== "linux");
  await read;
});
