import { assert, assertEquals } from "../lib/testing/assert.ts";
import { startProgram } from "../tests/support/processes/takhin.ts";
import { batchOf, produceBatch, readValues } from "../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../tests/support/test_broker.ts";

/** Starts the program as a subprocess with piped standard streams. */
function spawn(...args: string[]): Deno.ChildProcess {
  return startProgram(args, { stdin: "piped" });
}

/** Starts a node with a topic `t`. */
async function nodeWithTopic() {
  const node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "t");
  const server = `127.0.0.1:${node.port}`;
  return { client, server, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

Deno.test("process: produce reads standard input", async () => {
  await using fixture = await nodeWithTopic();
  const process = spawn("produce", "t", "-b", fixture.server);
  const input = process.stdin.getWriter();
  for (const text of ["first\nsec", "ond\n", "third"]) {
    await input.write(new TextEncoder().encode(text));
  }
  await input.close();
  const { code, stdout, stderr } = await process.output();
  assertEquals([code, stdout.length], [0, 0]);
  assertEquals(new TextDecoder().decode(stderr), "3 records written to t.\n");
  assertEquals(await readValues(fixture.client, "t"), ["first", "second", "third"]);
});

Deno.test("process: produce does not report success if a closed standard error stops it", async () => {
  await using fixture = await nodeWithTopic();
  const process = spawn("produce", "t", "-K", ":", "-b", fixture.server);
  await process.stderr.cancel();
  await process.stdout.cancel();
  await new Blob(["no separator\nk:v\n"]).stream().pipeTo(process.stdin);
  assertEquals((await process.status).code, 1);
});

Deno.test("process: consume --follow prints records immediately, and exits on SIGINT", async () => {
  await using fixture = await nodeWithTopic();
  const process = spawn("consume", "t", "-b", fixture.server, "--follow");
  await process.stdin.close();
  const output = process.stdout.pipeThrough(new TextDecoderStream()).getReader();
  for (const value of ["one", "two"]) {
    await produceBatch(fixture.client, "t", batchOf([value]));
    assertEquals((await output.read()).value, `${value}\n`);
  }
  process.kill("SIGINT");
  assertEquals((await output.read()).done, true);
  const { signal } = await process.status;
  assertEquals(signal, "SIGINT");
  await process.stderr.cancel();
});

Deno.test("process: exits quietly if the reader closes standard output", async () => {
  const process = spawn("config", "list");
  await process.stdin.close();
  const output = process.stdout.getReader();
  await output.read();
  await output.cancel();
  const { code } = await process.status;
  const errors = await new Response(process.stderr).text();
  assert(code === 0 && errors === "", `exit code ${code}: ${errors}`);
});
