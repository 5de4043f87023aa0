/** The options of `start` that set config keys or control the node's lifetime. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { runProgram, startProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

Deno.test("start: --until-input-ends shuts down gracefully when standard input is closed", async () => {
  await using directory = await TemporaryDirectory.create();
  const args = ["start", "--port", "0", "--data", directory.join("its data"), "--until-input-ends"];
  const node = startProgram(args, { stdin: "piped" });
  let text = "";
  let isInputClosed = false;
  for await (const chunk of node.stdout.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (isInputClosed || !text.includes("takhin is ready")) continue;
    isInputClosed = true;
    await node.stdin.close();
  }
  assertEquals([(await node.status).code, await new Response(node.stderr).text()], [0, ""]);
  assertStringIncludes(text, '"signal":"standard input closed"');
  assertStringIncludes(text, `"data":["${directory.join("its data")}"]`);
  assertEquals((await Deno.stat(directory.join("its data", "meta.properties"))).isFile, true);
});

Deno.test("start: invalid --port and --nodes options are rejected with the reason", async () => {
  const startError = async (...args: string[]) => {
    const { code, stderr } = await runProgram(["start", ...args]);
    assertEquals(code, 2, stderr);
    return stderr;
  };
  assertStringIncludes(
    await startError("--port", "65536"),
    "--port: 65536 is greater than the maximum of 65535",
  );
  assertStringIncludes(
    await startError("--nodes", "0"),
    '--nodes: "0" must be an integer of at least 1',
  );
  assertStringIncludes(
    await startError("--nodes", "101"),
    "--nodes: a local cluster can have at most 100 nodes",
  );
  // Avoids the default data directory, which a developer may be using.
  await using directory = await TemporaryDirectory.create();
  assertStringIncludes(
    await startError("--nodes", "3", "--set", "node.id=4", "--data", directory.path),
    "node.id cannot be shared by several nodes",
  );
});
