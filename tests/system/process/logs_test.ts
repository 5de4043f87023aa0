import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { startArguments, startProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { WireClient } from "../../support/wire_client.ts";

Deno.test("logs: the log file has the same lines as standard output", async () => {
  await using directory = await TemporaryDirectory.create();
  const settings = { "takhin.log.file": directory.join("logs/takhin.log") };
  const node = await NodeProcess.start({ dataDirectory: directory.join("data"), settings });
  assertEquals(await node.stop(), 0);
  const lines = (await Deno.readTextFile(settings["takhin.log.file"])).trimEnd().split("\n");
  assertEquals(lines.map((line) => JSON.parse(line)), node.log);
  assertEquals(node.log.at(-1)!.message, "stopped");
});

/** Makes standard output look like systemd's journal. */
const JOURNAL_WRAPPER = [
  ...["sh", "-c"],
  'exec 3>&1; export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/self/fd/3); exec 3>&-; exec "$@"',
  "sh",
];

Deno.test({
  name: "logs: each line starts with its priority if the output is the journal",
  ignore: Deno.build.os !== "linux",
  async fn() {
    await using directory = await TemporaryDirectory.create();
    const configs = ["listeners=PLAINTEXT://127.0.0.1:0", `log.dirs=${directory.path}`];
    const closed = ["http", "registry", "proxy"].map((name) => `takhin.${name}.address=`);
    const args = [...configs, ...closed].flatMap((each) => ["--set", each]);
    const wrapper = JOURNAL_WRAPPER;
    const process = startProgram(["start", ...args], { wrapper });
    let text = "";
    for await (const part of process.stdout.pipeThrough(new TextDecoderStream())) {
      if (!text.includes("takhin is ready") && part.includes("takhin is ready")) process.kill();
      text += part;
    }
    await process.stderr.cancel();
    assertEquals((await process.status).code, 0);
    const lines = text.trimEnd().split("\n");
    assert(lines.every((line) => /^<6>\{.*"level":"info"/.test(line)), text);
  },
});

for (const fault of ["closed", "full"]) {
  Deno.test(`logs: a node serves clients and stops gracefully if its output pipe is ${fault}`, async () => {
    await using directory = await TemporaryDirectory.create();
    const closed = ["http", "registry", "proxy", "connect"]
      .map((name) => [`takhin.${name}.address`, ""]);
    await using process = startProgram(startArguments({
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.path,
      ...Object.fromEntries(closed),
    }));
    await process.stderr.cancel();
    const ready = /127\.0\.0\.1:(\d+)".*takhin is ready/;
    let text = "";
    for await (const part of process.stdout.values({ preventCancel: fault === "full" })) {
      if (ready.test(text += new TextDecoder().decode(part))) break;
    }
    const port = Number(ready.exec(text)![1]);
    // Each invalid request is logged, and the lines are several times the size of a pipe.
    for (let i = 0; i < 1000; i++) {
      using client = await WireClient.connect(port);
      await client.sendFrame(new Uint8Array(5));
      assert(await client.isClosed());
    }
    process.kill();
    assertEquals((await process.status).code, 0);
    await process.stdout.cancel();
  });
}
