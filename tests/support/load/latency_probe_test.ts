import { assert, assertRejects } from "../../../lib/testing/assert.ts";
import { AnswerProbe } from "./latency_probe.ts";
import { NodeProcess } from "../node_process.ts";
import { TemporaryFolder } from "../temporary_directory.ts";

Deno.test("the probe counts a node's answers, and the time in which it stood still", async () => {
  await using folder = await TemporaryFolder.make();
  await using node = await NodeProcess.start({ dataFolder: folder.path });
  await using probe = await AnswerProbe.start(node.address);
  const first = await probe.answers();
  assert(first.count >= 1 && first.medianMs <= first.longestMs, JSON.stringify(first));
  Deno.kill(node.pid, "SIGSTOP");
  const answers = probe.answers();
  const stoodMs = 300;
  await new Promise((resolve) => setTimeout(resolve, stoodMs));
  Deno.kill(node.pid, "SIGCONT");
  const { count, longestMs } = await answers;
  assert(count <= 2, `${count} answers of a node that stood still`);
  assert(longestMs > stoodMs / 2, `${longestMs}`);
  await node.kill();
  await assertRejects(() => probe.answers(), Error, "the probe got no answer");
});
