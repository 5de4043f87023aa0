/**
 * Startup errors: each is one line on standard error that names the key and the fix, with exit code
 * 2.
 */
import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { type ProgramOptions, runProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** An ephemeral port, so that no test conflicts with a running broker. */
const FREE_PORT = ["--set", "listeners=PLAINTEXT://127.0.0.1:0"];

/** Runs `start`, which must fail immediately. Returns its one line of error output. */
async function startError(args: readonly string[], options: ProgramOptions = {}): Promise<string> {
  await using directory = await TemporaryDirectory.create();
  const { code, stdout, stderr } = await runProgram(["start", ...FREE_PORT, ...args], {
    cwd: directory.path,
    ...options,
  });
  assertEquals(code, 2, stderr);
  assertEquals(stdout, "");
  assertMatch(stderr, /^takhin: [^\n]+\n$/);
  return stderr;
}

function assertIncludesAll(text: string, parts: readonly string[]): void {
  for (const part of parts) assertStringIncludes(text, part);
}

Deno.test("start: an unknown key is rejected with a suggestion", async () => {
  const line = await startError(["--set", "num.partition=3"]);
  assertIncludesAll(line, ["--set", "unknown key num.partition", "did you mean num.partitions?"]);
});

Deno.test("start: an invalid value is rejected with the allowed values", async () => {
  const word = await startError(["--set", "num.partitions=three"]);
  assertIncludesAll(word, ["three", "num.partitions", "Not a number"]);
  const low = await startError(["--set", "num.partitions=0"]);
  assertIncludesAll(low, ["num.partitions", "at least 1"]);
  const listed = await startError(["--set", "log.cleanup.policy=shred"]);
  assertIncludesAll(listed, ["log.cleanup.policy", "shred", "compact", "delete"]);
});

Deno.test("start: an unusable security setting is rejected, not ignored", async () => {
  const listener = await startError(["--set", "listeners=SSL://127.0.0.1:0"]);
  assertIncludesAll(listener, ["ssl.keystore.location", "requires a keystore"]);
  const authorizer = await startError([
    "--set",
    "authorizer.class.name=com.example.Authorizer",
  ]);
  assertIncludesAll(authorizer, [
    "authorizer.class.name",
    "com.example.Authorizer",
    "is not supported",
  ]);
});

Deno.test("start: environment variables set keys, and a misspelled one is rejected", async () => {
  const value = await startError([], { environment: { TAKHIN_NUM_PARTITIONS: "many" } });
  assertIncludesAll(value, ["num.partitions", "many"]);
  const name = await startError([], { environment: { TAKHIN_NUM_PARTITION: "3" } });
  assertIncludesAll(name, ["TAKHIN_NUM_PARTITION", "did you mean num.partitions?"]);
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({
    dataDirectory: directory.join("set"),
    environment: { TAKHIN_LOG_DIRS: directory.join("variable"), TAKHIN_NODE_ID: "12" },
  });
  const ready = await node.logged("takhin is ready");
  assertEquals(ready.data, [directory.join("set")], "--set overrides the environment");
  assertEquals(ready.nodeId, 12);
});

Deno.test("start: an unexpected argument is rejected", async () => {
  const argument = await startError(["server.properties"]);
  assertIncludesAll(argument, ["server.properties", "--config"]);
  const option = await startError(["--configuration", "server.properties"]);
  assertIncludesAll(option, ["unknown option --configuration"]);
});

Deno.test("start: an unreadable or invalid configuration file is rejected", async () => {
  await using directory = await TemporaryDirectory.create();
  const missing = directory.join("missing.yaml");
  assertIncludesAll(await startError(["--config", missing]), [
    "--config",
    `cannot read ${missing}`,
  ]);
  const broken = directory.join("broken.yaml");
  await Deno.writeTextFile(broken, "log: [");
  assertIncludesAll(await startError(["--config", broken]), [
    "--config",
    broken,
    "is not valid YAML",
  ]);
  const unknown = directory.join("unknown.yaml");
  await Deno.writeTextFile(unknown, "num:\n  partition: 3\n");
  assertIncludesAll(await startError(["--config", unknown]), [
    unknown,
    "did you mean num.partitions?",
  ]);
});

Deno.test("start: an unknown key in a .properties file only causes a warning", async () => {
  await using directory = await TemporaryDirectory.create();
  const file = directory.join("server.properties");
  await Deno.writeTextFile(file, "num.partitions=3\nsome.plugin.setting=x\n");
  const result = await runProgram(["config", "check", "--config", file]);
  assertEquals(result.code, 0);
  assertEquals(result.stderr, `${file}:2: unknown key some.plugin.setting is ignored\n`);
  await using node = await NodeProcess.start({
    dataDirectory: directory.join("data"),
    arguments: ["--config", file],
  });
  assertEquals(await node.stop(), 0);
  assertEquals(await node.stderr, `${file}:2: unknown key some.plugin.setting is ignored\n`);
});

Deno.test("start: a port in use is reported, and the data directory stays usable", async () => {
  await using directory = await TemporaryDirectory.create();
  using socket = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = socket.addr;
  // The node logs that it formats the directory, which precedes the failure.
  const args = ["--set", `log.dirs=${directory.path}`, "--set", "takhin.log.level=warn"];
  const line = await startError([...args, "--set", `listeners=PLAINTEXT://127.0.0.1:${port}`]);
  assertIncludesAll(line, ["listeners", `port ${port} is in use`, "choose another port"]);
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  assertEquals(await node.stop(), 0);
});

Deno.test("start: a data directory in use is reported, and the running node is unaffected", async () => {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  const line = await startError(["--set", `log.dirs=${directory.path}`]);
  assertIncludesAll(line, [
    "log.dirs",
    directory.path,
    "in use by another process",
    "another directory",
  ]);
  await node.withClient((client) => client.metadata(null));
  assertEquals(await node.stop(), 0);
});

Deno.test("start: the directory of another node or cluster is rejected and left unchanged", async () => {
  await using directory = await TemporaryDirectory.create();
  const first = await NodeProcess.start({ dataDirectory: directory.join("a") });
  const { clusterId } = await first.logged("takhin is ready");
  assertEquals(await first.stop(), 0);
  const other = await NodeProcess.start({ dataDirectory: directory.join("b") });
  assertEquals(await other.stop(), 0);
  const properties = await Deno.readTextFile(directory.join("a", "meta.properties"));

  const dataDirectory = ["--set", `log.dirs=${directory.join("a")}`];
  const node = await startError([...dataDirectory, "--set", "node.id=7"]);
  assertIncludesAll(node, ["node.id", directory.join("a"), "belongs to node 1, not 7", "log.dirs"]);
  const id = "AAAAAAAAAAAAAAAAAAAAAA";
  const cluster = await startError([...dataDirectory, "--set", `cluster.id=${id}`]);
  assertIncludesAll(cluster, [
    "cluster.id",
    `belongs to cluster ${clusterId}, not ${id}`,
    "log.dirs",
  ]);
  const both = await startError([
    "--set",
    `log.dirs=${directory.join("a")},${directory.join("b")}`,
  ]);
  assertIncludesAll(both, [
    "log.dirs",
    directory.join("b"),
    "list only the directories of one node",
  ]);
  assertEquals(await Deno.readTextFile(directory.join("a", "meta.properties")), properties);
});

Deno.test("--help prints the usage and exits with 0", async () => {
  const program = await runProgram(["--help"]);
  assertEquals([program.code, program.stderr], [0, ""]);
  assertIncludesAll(program.stdout, [
    "Usage: takhin COMMAND",
    "start",
    "topic",
    "help --all",
  ]);
  const start = await runProgram(["start", "--help"]);
  assertEquals([start.code, start.stderr], [0, ""]);
  assertIncludesAll(start.stdout, ["Usage: takhin start", "--config FILE", "--set KEY=VALUE"]);
  const nothing = await runProgram([]);
  assertEquals(nothing.code, 2);
  const unknown = await runProgram(["strat"]);
  assertEquals(unknown.code, 2);
  assertIncludesAll(unknown.stderr, ["unknown command strat", "--help"]);
  assert(!/^\s+at /m.test(unknown.stderr), "no stack trace");
});
