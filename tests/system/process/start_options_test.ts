/** The options of `start` that stand for keys, and those that say how long it runs. */
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { runProgram, startProgram } from "../../support/program.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

Deno.test("a node ends in order when whoever started it is gone, and its input with them", async () => {
  await using folder = await TemporaryFolder.make();
  const args = ["start", "--port", "0", "--data", folder.join("its data"), "--until-input-ends"];
  const node = await startProgram(args, {}, "piped");
  let text = "";
  let isAsked = false;
  for await (const piece of node.stdout.pipeThrough(new TextDecoderStream())) {
    text += piece;
    if (isAsked || !text.includes("takhin is ready")) continue;
    isAsked = true;
    await node.stdin.close();
  }
  assertEquals([(await node.status).code, await new Response(node.stderr).text()], [0, ""]);
  assertStringIncludes(text, '"signal":"standard input has ended"');
  assertStringIncludes(text, `"data":["${folder.join("its data")}"]`);
  assertEquals((await Deno.stat(folder.join("its data", "meta.properties"))).isFile, true);
});

Deno.test("options of start win over --set, and say what is wrong with them", async () => {
  const refused = async (...args: string[]) => {
    const { code, stderr } = await runProgram(["start", ...args]);
    assertEquals(code, 2, stderr);
    return stderr;
  };
  assertStringIncludes(await refused("--port", "65536"), "--port: 65536 is more than 65535");
  assertStringIncludes(
    await refused("--nodes", "0"),
    '--nodes: "0" must be an integer of at least 1',
  );
  assertStringIncludes(await refused("--nodes", "101"), "--nodes: one machine runs at most 100");
  // Not the folder of whoever has started a node here.
  await using folder = await TemporaryFolder.make();
  assertStringIncludes(
    await refused("--nodes", "3", "--set", "node.id=4", "--data", folder.path),
    "each of several nodes gets its own node.id",
  );
});
