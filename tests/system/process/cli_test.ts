/** Runs the CLI commands as processes against a running node or its files. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import type { ProgramResult } from "../../support/processes/run.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** Runs commands against a node. */
class Shell {
  constructor(private readonly node: NodeProcess) {}

  run(command: string, input?: string): Promise<ProgramResult> {
    const args = [...command.split(" "), "--bootstrap-server", this.node.address];
    return runProgram(args, { input });
  }

  /** Runs a command that must succeed, and returns its output lines. */
  async lines(command: string, input?: string): Promise<string[]> {
    const { code, stdout, stderr } = await this.run(command, input);
    assertEquals(code, 0, stderr);
    return stdout.split("\n").slice(0, -1);
  }
}

async function withShell(
  run: (shell: Shell, dataDirectory: string, node: NodeProcess) => Promise<void>,
): Promise<void> {
  await using directory = await TemporaryDirectory.create();
  await using node = await NodeProcess.start({ dataDirectory: directory.path });
  await run(new Shell(node), directory.path, node);
}

Deno.test("cli: topic creates, lists, describes, alters and deletes topics", () =>
  withShell(async (shell) => {
    assertEquals(
      await shell.lines("topic create orders --partitions 2 --config retention.ms=1000"),
      ["Created topic orders with 2 partitions."],
    );
    await shell.lines("topic create audit --partitions 1");
    assertEquals(await shell.lines("topic list"), ["audit", "orders"]);
    const again = await shell.run("topic create orders");
    assertEquals([again.code, again.stdout], [1, ""]);
    assertStringIncludes(again.stderr, "TOPIC_ALREADY_EXISTS");

    await shell.lines(
      "topic alter orders --partitions 3 --config cleanup.policy=compact " +
        "--delete-config retention.ms",
    );
    const [described] = await shell.lines("topic describe orders --json");
    const { name, configs, partitions } = JSON.parse(described);
    assertEquals([name, configs], ["orders", { "cleanup.policy": "compact" }]);
    assertEquals(partitions.map(({ leader }: { leader: number }) => leader), [1, 1, 1]);

    assertEquals(await shell.lines("topic delete orders"), ["Deleted topic orders."]);
    assertEquals(await shell.lines("topic list"), ["audit"]);
    const missing = await shell.run("topic describe orders");
    assertEquals(missing.code, 1);
    assertStringIncludes(missing.stderr, "UNKNOWN_TOPIC_OR_PARTITION");
  }));

Deno.test("cli: lines, keys, headers and JSON round-trip through produce and consume", () =>
  withShell(async (shell) => {
    await shell.lines("topic create lines --partitions 1");
    await shell.lines("produce lines", "one\nzwei größe\n\nfour");
    await shell.lines("produce lines --compression zstd --key k --header trace=7", "five\n");
    assertEquals(await shell.lines("consume lines"), ["one", "zwei größe", "", "four", "five"]);
    assertEquals(await shell.lines("consume lines --offset -2"), ["four", "five"]);
    assertEquals(await shell.lines("consume lines --offset 1 --max 1"), ["zwei größe"]);
    assertEquals(await shell.lines("consume lines --keys --offset 3"), ["null\tfour", "k\tfive"]);
    const [line] = await shell.lines("consume lines --json --offset 4");
    const { timestamp, ...record } = JSON.parse(line);
    assert(timestamp > 1_600_000_000_000);
    assertEquals(record, {
      topic: "lines",
      partition: 0,
      offset: 4,
      key: "k",
      value: "five",
      headers: [{ name: "trace", value: "7" }],
    });

    // The JSON output of one topic can be produced to another without changing a byte.
    const json = (await shell.run("consume lines --json")).stdout;
    await shell.lines("topic create copy --partitions 1");
    await shell.lines("produce copy --json", json);
    const copied = (await shell.lines("consume copy --json")).join("\n") + "\n";
    assertEquals(copied.replaceAll('"copy"', '"lines"'), json);

    const missing = await shell.run("consume nowhere");
    assertEquals([missing.code, missing.stdout], [1, ""]);
    assertStringIncludes(missing.stderr, "UNKNOWN_TOPIC_OR_PARTITION");
  }));

Deno.test("cli: consume --follow waits for new records until it reaches --max", () =>
  withShell(async (shell) => {
    await shell.lines("topic create live --partitions 1");
    await shell.lines("produce live", "before\n");
    const following = shell.lines("consume live --follow --max 3");
    await shell.lines("produce live", "one\ntwo\nthree\n");
    assertEquals(await following, ["before", "one", "two"]);
  }));

Deno.test("cli: group shows lag, resets offsets only with --execute, and deletes groups", () =>
  withShell(async (shell) => {
    await shell.lines("topic create orders --partitions 2");
    await shell.lines("produce orders --partition 0", "a\nb\nc\n");
    assertEquals(await shell.lines("group list --json"), []);
    const missing = await shell.run("group describe readers");
    assertEquals(missing.code, 1);
    assertStringIncludes(missing.stderr, "GROUP_ID_NOT_FOUND");

    const reset = "group reset-offsets readers --topic orders";
    const [header, ...planned] = await shell.lines(`${reset} --to-latest`);
    assertMatch(header, /TOPIC +PARTITION +OLD-OFFSET +NEW-OFFSET/);
    assertEquals(planned.map((line) => line.trim().split(/ +/)), [
      ["orders", "0", "-", "3"],
      ["orders", "1", "-", "0"],
    ]);
    assertEquals(await shell.lines("group list --json"), [], "a dry run commits nothing");
    await shell.lines(`${reset} --to-latest --execute`);
    await shell.lines(`${reset}:0 --shift -2 --execute`);

    const [described] = await shell.lines("group describe readers --json");
    const { state, partitions } = JSON.parse(described);
    const lags = partitions.map(
      (row: Record<string, number>) => [row.partition, row.committedOffset, row.lag],
    );
    assertEquals([state, lags], ["Empty", [[0, 1, 2], [1, 0, 0]]]);
    assertEquals(await shell.lines("group delete readers"), ["Deleted group readers."]);
    assertEquals(await shell.lines("group list --json"), []);
  }));

Deno.test("cli: dump-log prints and checks the files of a stopped node", () =>
  withShell(async (shell, dataDirectory, node) => {
    await shell.lines("topic create dumped --partitions 1");
    await shell.lines("produce dumped --compression gzip", "one\ntwo\n");
    assertEquals(await node.stop(), 0);
    const log = `${dataDirectory}/dumped-0/00000000000000000000.log`;
    const index = log.replace(".log", ".index");
    const metadata = `${dataDirectory}/__cluster_metadata-0/00000000000000000000.log`;

    const dump = await runProgram(["dump-log", "--records", log]);
    assertEquals([dump.code, dump.stderr], [0, ""]);
    assertMatch(dump.stdout, /baseOffset: 0 lastOffset: 1 count: 2 .* compresscodec: gzip .*/);
    assertMatch(dump.stdout, /offset: 1 .* value: two\n/);
    const records = await runProgram(["dump-log", "--records", metadata]);
    assertMatch(records.stdout, /TopicRecord version 0 \{"name":"dumped","topicId":"[\w-]{22}"\}/);
    assertEquals((await runProgram(["dump-log", "--check", log, index, metadata])).code, 0);

    const bytes = await Deno.readFile(log);
    bytes[bytes.length - 1] ^= 1;
    await Deno.writeFile(log, bytes);
    const corrupt = await runProgram(["dump-log", "--check", log]);
    assertEquals([corrupt.code, corrupt.stdout], [1, ""]);
    assertStringIncludes(corrupt.stderr, "has an invalid checksum");
  }));

Deno.test("cli: config lists keys and validates a configuration", async () => {
  await using directory = await TemporaryDirectory.create();
  const list = await runProgram(["config", "list", "--json"]);
  assertEquals(list.code, 0);
  const keys = list.stdout.trim().split("\n").map((line) => JSON.parse(line));
  const partitions = keys.find(({ name }) => name === "num.partitions");
  assertEquals([partitions.default, partitions.environment], ["1", "TAKHIN_NUM_PARTITIONS"]);

  const file = directory.join("takhin.yaml");
  await Deno.writeTextFile(file, "num:\n  partitions: 6\nlog.dirs: [a, b]\n");
  const good = await runProgram(["config", "check", "--config", file]);
  assertEquals([good.code, good.stderr], [0, ""]);
  assertEquals(good.stdout, "The configuration is valid: 2 keys are set.\n");
  const bad = await runProgram([
    "config",
    "check",
    "--config",
    file,
    "--set",
    "log.retention.ms=x",
  ]);
  assertEquals([bad.code, bad.stdout], [2, ""]);
  assertMatch(bad.stderr, /^takhin: .*log\.retention\.ms.*\n$/);
});

Deno.test("cli: the version and a connection error are each one line", async () => {
  const version = await runProgram(["version"]);
  assertEquals(version.code, 0);
  assertMatch(
    version.stdout,
    /^takhin \d+\.\d+\.\d+ \(deno \d+\.\d+\.\d+, [\w-]+\) commit [\w-]+\n$/,
  );

  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  const { code, stdout, stderr } = await runProgram(["topic", "list", "-b", `127.0.0.1:${port}`]);
  assertEquals([code, stdout], [1, ""]);
  assertMatch(
    stderr,
    new RegExp(`^takhin: cannot connect to 127\\.0\\.0\\.1:${port}: [^\\n]+\\n$`),
  );
});
