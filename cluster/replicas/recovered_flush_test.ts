import { assertEquals } from "../../lib/testing/assert.ts";
import { nodeWith } from "../testing/test_moves.ts";

Deno.test("flush.messages=1: a record that survives a kill is acknowledged only after its fsync", async () => {
  const node = nodeWith({ "flush.messages": "1" });
  node.append("t", "a"); // Its fsync has not completed.
  const restarted = node.crashed().start(...node.committed);
  const replica = restarted.replicas.require("t", 0);
  const { log } = replica;
  assertEquals([log.logEndOffset, log.durableOffset, replica.localResult(1)], [1, 0, null]);
  await restarted.until(() => replica.localResult(1) === 0);
  assertEquals([log.durableOffset, log.highWatermark], [1, 1]);
});
