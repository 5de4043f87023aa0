import { assertEquals } from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { settle } from "../../storage/testing/settle.ts";
import { isMoved, move, nodeWith } from "../testing/test_moves.ts";

Deno.test("an incomplete copy does not replace a log whose directory is offline at startup", async () => {
  const node = nodeWith();
  node.append("t", "a");
  const committed = Promise.withResolvers<void>();
  node.beforeAssignment = () => committed.promise;
  move(node, "/b");
  await node.until(() => node.assigned.length > 0);
  node.append("t", "b");
  committed.resolve();
  await settle();
  assertEquals([node.assignedDirectory, isMoved(node, "/b")()], ["id-of-/b", false]);

  const degraded = node.crashed();
  degraded.logs.manager.directories[0].fail(new FileSystemError("EIO", "/a"));
  degraded.start(...node.committed);
  await degraded.runIteration();
  assertEquals(degraded.count("t"), undefined);

  const repaired = degraded.crashed().start(...degraded.committed);
  assertEquals(repaired.values("t"), ["a", "b"]);
});
