import { Channel } from "../../lib/ipc/channel.ts";
import { memoryPipes } from "../../lib/ipc/pipe.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { WORKER_ERRORS, type WorkerCalls } from "./protocol.ts";
import { serveNode } from "./serve_node.ts";

Deno.test("a worker exits only after its node has been silent for 30 seconds", async () => {
  const clock = new ManualClock();
  const [nodeEnd, workerEnd] = memoryPipes();
  const node = new Channel<WorkerCalls>(nodeEnd, WORKER_ERRORS);
  const lines: string[] = [];
  const served = node.serve({ log: (_level: string, message: string) => void lines.push(message) });
  const exited = serveNode(workerEnd, clock);
  for (let round = 0; round < 3; round++) {
    clock.advance(29_000);
    node.notify("keepAlive");
    await node.call("heartbeat");
  }
  assertEquals(lines, []);
  clock.advance(30_000);
  await exited;
  workerEnd.close();
  await served;
  assertEquals(lines, ["the Connect worker is exiting because its node did not respond"]);
});
