import { assert, assertRejects } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { LatencyProbe } from "./latency_probe.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";

Deno.test("LatencyProbe: counts responses and measures how long a node stalled", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  await using probe = await LatencyProbe.start(node.address);
  const first = await probe.stats();
  assert(first.count >= 1 && first.medianMs <= first.longestMs, JSON.stringify(first));
  Deno.kill(node.pid, "SIGSTOP");
  const stats = probe.stats();
  const stallMs = 300;
  await new Promise((resolve) => setTimeout(resolve, stallMs));
  Deno.kill(node.pid, "SIGCONT");
  const { count, longestMs } = await stats;
  assert(count <= 2, `${count} responses from a stalled node`);
  assert(longestMs > stallMs / 2, `${longestMs}`);
  await node.kill();
  await assertRejects(() => probe.stats(), Error, "the probe got no response");
});
