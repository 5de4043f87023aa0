import { assertEquals } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

/** A shell that waits for its command, as Debian's `sh` does for npm's. */
const SHELL = `sh -c '"$@"; true' sh "$@"; true`;

Deno.test({
  name: "npx: the node stops with the npx that started it, though the shell hands no signal on",
  ignore: Deno.build.os !== "linux", // Only there the program can see who started it.
  async fn() {
    await using folder = await TemporaryFolder.make();
    await using node = await NodeProcess.start({
      dataFolder: folder.path,
      // The name is what npm calls its own process.
      through: ["bash", "-c", `exec -a "npm exec deno" bash -c "$0" bash "$@"`, SHELL],
    });
    node.killStarter();
    assertEquals((await node.logged("stopping")).signal, "npx has ended");
    await node.logged("stopped");
  },
});

Deno.test("npx: one Ctrl-C that comes twice is one request to stop", async () => {
  await using folder = await TemporaryFolder.make();
  await using node = await NodeProcess.start({ dataFolder: folder.path });
  const stopped = node.stop("SIGINT");
  assertEquals([await node.stop("SIGINT"), await stopped], [0, 0]);
  await node.logged("stopped");
});
