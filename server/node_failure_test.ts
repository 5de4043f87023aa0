import { assertRejects, assertStringIncludes } from "../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../lib/testing/memory_files.ts";
import { patchMethod } from "../lib/testing/patches.ts";
import { MetadataLoader } from "../cluster/metadata/metadata_loader.ts";
import { ConfigError } from "../config/parse.ts";
import { LogRecorder } from "../lib/testing/log_recorder.ts";
import { TestCluster } from "../tests/support/test_cluster.ts";

Deno.test("a node exits if it cannot write quorum-state", async () => {
  await using cluster = await TestCluster.start();
  const { active, other } = await cluster.controllers();
  other.files.failure = (_, path) =>
    path.includes("quorum-state") ? new FileSystemError("EISDIR", path) : null;
  active.broker!.abandon();
  const { message } = await other.broker!.ended;
  assertStringIncludes(message, "metadata.log.dir");
  assertStringIncludes(message, "quorum-state");
});

Deno.test("startup fails, and does not hang, if the node cannot apply metadata", async () => {
  await using cluster = await TestCluster.start();
  const { other } = await cluster.controllers();
  await other.broker!.close();
  const undo = patchMethod(
    MetadataLoader,
    "handleCommit",
    (original) =>
      function (batch: Parameters<typeof original>[0]) {
        // Only the restarted node replays the log from its start.
        if (this.image.offset < 0) throw new Error("invalid record");
        return original.call(this, batch);
      },
  )();
  try {
    await assertRejects(() => cluster.startNode(other), Error, "invalid record");
  } finally {
    undo();
  }
});

for (const role of ["active", "other"] as const) {
  Deno.test(`startup with the node.id of a running controller fails: ${role}`, async () => {
    await using cluster = await TestCluster.start();
    const { id } = (await cluster.controllers())[role];
    const duplicate = { id: 4, logger: new LogRecorder(), files: new MemoryFiles(), broker: null };
    const voters = [1, 2, 3]
      .map((each) => `${each}@${TestCluster.controllerAddress(each === id ? duplicate.id : each)}`);
    const config = { "node.id": `${id}`, "controller.quorum.voters": voters.join() };
    const start = () => cluster.startNode(duplicate, config);
    await assertRejects(start, ConfigError, `node.id=${id} is already in use`);
  });
}
