import { assertEquals } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** A shell that waits for its command instead of calling exec, as Debian's `sh` does under npm. */
const SHELL = `sh -c '"$@"; true' sh "$@"; true`;

Deno.test({
  name: "npx: the node stops when npx exits, although the shell forwards no signal",
  ignore: Deno.build.os !== "linux", // Only Linux exposes the ancestor processes.
  async fn() {
    await using directory = await TemporaryDirectory.create();
    await using node = await NodeProcess.start({
      dataDirectory: directory.path,
      // npm gives its process this name.
      wrapper: ["bash", "-c", `exec -a "npm exec deno" bash -c "$0" bash "$@"`, SHELL],
    });
    node.killLauncher();
    assertEquals((await node.logged("stopping")).signal, "npx exited");
    await node.logged("stopped");
  },
});

Deno.test("npx: a Ctrl-C that is delivered twice still shuts down gracefully", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  const stopped = node.stop("SIGINT");
  assertEquals([await node.stop("SIGINT"), await stopped], [0, 0]);
  await node.logged("stopped");
});
