import { concatenate } from "../bytes.ts";
import { assertEquals } from "../testing/assert.ts";
import { MemoryPipe, microtasks } from "../testing/memory_pipe.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { SocketWriter } from "./socket_writer.ts";

Deno.test("SocketWriter: concurrent, partial and empty writes arrive in order", async () => {
  const random = new SeededRandom(1);
  const pipe = new MemoryPipe();
  pipe.bytesMax = () => 1 + random.below(4);
  pipe.delay = () => microtasks(random.below(5));
  const writer = new SocketWriter(pipe);
  const buffers = Array.from({ length: 200 }, () => random.bytes(random.below(8)));
  const writes = [];
  for (const bytes of buffers) {
    writes.push(writer.write(bytes));
    await microtasks(random.below(30));
  }
  await Promise.all(writes);
  assertEquals(concatenate(pipe.chunks), concatenate(buffers));
});

Deno.test("SocketWriter: a failure rejects the queued writes, and a later write starts immediately", async () => {
  const reason = new Error("broken pipe");
  let calls = 0;
  const writer = new SocketWriter({
    write: () => ++calls === 1 ? Promise.reject(reason) : Promise.resolve(1),
  });
  const write = () => writer.write(Uint8Array.of(1));
  const rejected = { status: "rejected", reason } as const;
  assertEquals(await Promise.allSettled([write(), write()]), [rejected, rejected]);
  const later = write();
  assertEquals(calls, 2);
  await later;
});
