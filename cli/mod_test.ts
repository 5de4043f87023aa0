import { assert, assertEquals, assertMatch } from "../lib/testing/assert.ts";
import { COMMAND_TABLE } from "./command_table.ts";
import { firstWords } from "./find_command.ts";
import { lines, run, runWith } from "./testing/run.ts";

const COMMANDS = [
  "start",
  "topic create",
  "topic list",
  "topic describe",
  "topic delete",
  "topic alter",
  "produce",
  "consume",
  "group list",
  "group describe",
  "group members",
  "group reset-offsets",
  "group delete",
  "snapshot create",
  "snapshot verify",
  "snapshot restore",
  "dump-log",
  "log repair",
  "config check",
  "config show",
  "config list",
  "version",
];

Deno.test("command line: --help fits one screen, with every first word and three examples", async () => {
  for (const word of ["--help", "-h", "help"]) {
    const { code, out, err } = await run(word);
    assertEquals([code, err], [0, ""]);
    const rows = out.split("\n");
    assert(rows.length <= 40 && rows.every((row) => row.length <= 80), out);
    const [list, examples] = out.split("Examples:");
    const words = [...list.matchAll(/^ {2}(\S.*?) {2}/gm)].flatMap(([, row]) => row.split(", "));
    assertEquals(words.sort(), firstWords(COMMAND_TABLE).sort());
    assertEquals(examples.match(/^ {2}.*takhin /gm)?.length, 3);
  }
});

Deno.test("command line: --version is the version command", async () => {
  assertEquals(await run("--version"), await run("version"));
  assertEquals(await run("--version", "--json"), await run("version", "--json"));
});

Deno.test("command line: help --all lists all commands and the exit codes", async () => {
  for (const args of [["help", "--all"], ["--help", "--all"]]) {
    const { code, out, err } = await run(...args);
    assertEquals([code, err], [0, ""]);
    for (const { name } of COMMAND_TABLE) assert(out.includes(`\n  ${name}  `), name);
    assert(out.includes("Exit codes"));
  }
});

Deno.test("command line: without arguments it prints the help and exits with 2", async () => {
  const { code, out } = await run();
  assertEquals(code, 2);
  assertEquals(out, (await run("--help")).out);
});

Deno.test("command line: every command shows its usage and options", async () => {
  for (const command of COMMANDS) {
    const { code, out, err } = await run(...command.split(" "), "--help");
    assertEquals([code, err], [0, ""], command);
    const [usage] = lines(out);
    assert(usage.startsWith(`Usage: takhin ${command}`), usage);
    assertMatch(out, /\n {6}--help +Show this help\n/);
    assert(lines(out).every((line) => line.length <= 100), `${command}: a line is too long`);
  }
});

Deno.test("command line: the help of a command group lists only its subcommands", async () => {
  const { code, out } = await run("topic", "--help");
  assertEquals(code, 0);
  assert(out.includes("topic create") && !out.includes("dump-log"));
  const missing = await run("topic");
  assertEquals([missing.code, missing.out], [2, ""]);
  assert(missing.err.includes("create, list, describe, delete, alter"), missing.err);
  assertEquals((await run("config", "nonsense")).code, 2);
});

Deno.test("command line: a usage error prints one line and exits with 2", async () => {
  const cases: [args: string[], expected: string][] = [
    [["nonsense"], "unknown command nonsense"],
    [["strat"], "did you mean `takhin start`?"],
    [["topics", "lsit"], "did you mean `takhin topic list`?"],
    [["topic", "rm", "t"], "did you mean `takhin topic delete`?"],
    [["topic", "consume", "t"], "did you mean `takhin consume`?"],
    [["list", "topics"], "did you mean `takhin topic list`?"],
    [["constructor"], "unknown command constructor; run"],
    [["--profile", "prod", "topic", "list"], "options go after the command"],
    [["—help"], "U+2014; retype it as --help"],
    [["version", "--dry‑run"], "U+2011; retype it as --dry-run"],
    [["version", "–h"], "retype it as -h"],
    [["version", " --json"], "U+0020; retype it as --json"],
    [["version", "--json\u00a0true"], "U+00A0; retype it as --json"],
    [["consume", "--time", "−json"], "U+2212; retype it as --json"],
    [["version", "--nonsense"], "--nonsense"],
    [["topic", "create", "t", "-x"], "-x"],
    [["topic", "create"], "missing argument: topic name"],
    [["topic", "create", "t", "u"], "unexpected argument u"],
    [["topic", "create", "t", "--partitions", "many"], "--partitions"],
    [["topic", "create", "t", "--partitions", "0"], "--partitions"],
    [["topic", "create", "t", "--config", "novalue"], "key=value"],
    [["topic", "create", "t", "--partitions"], "--partitions needs a value"],
    [["topic", "alter", "t"], "nothing to alter"],
    [["topic", "delete"], "missing argument: topic name"],
    [["topic", "describe"], "missing argument: topic name"],
    [["topic", "list", "-b", "nowhere"], "host:port"],
    [["produce", "t", "-z", "rar"], "unknown codec rar"],
    [["produce", "t", "-f", "/does/not/exist"], "/does/not/exist"],
    [["consume", "t", "--offset", "1", "--time", "2"], "mutually exclusive"],
    [["consume", "t", "--time", "yesterday"], "yesterday"],
    [["consume", "t", "--time", "1969-01-01"], "1969-01-01"],
    [["consume", "t", "--offset", "first"], "--offset"],
    [["group", "list", "g"], "unexpected argument g"],
    [["group", "list", "--state", "stable,busy"], '--state: "busy" is not one of'],
    [["group", "list", "--type", "new"], '--type: "new" is not one of Classic'],
    [["group", "describe"], "missing argument: group ID"],
    [["group", "describe", "g", "h"], "unexpected argument h"],
    [["group", "members"], "missing argument: group ID"],
    [["group", "reset-offsets", "--to-latest"], "missing argument: group ID"],
    [["group", "delete"], "missing argument: group ID"],
    [["dump-log"], "missing argument: file"],
    [["dump-log", "/does/not/exist.log"], "/does/not/exist.log does not exist"],
    [["log", "repair"], "missing argument: partition directory"],
    [["log", "repair", "/does/not/exist-0"], "/does/not/exist-0 does not exist"],
    [["log", "repair", "cli"], "is not a partition directory"],
    [["log", "check"], "log requires a subcommand: repair"],
  ];
  for (const [args, expected] of cases) {
    const { code, out, err } = await run(...args);
    assertEquals([code, out], [2, ""], args.join(" "));
    assertEquals(lines(err).length, 1, err);
    assert(err.startsWith("takhin: ") && err.includes(expected), err);
  }
});

Deno.test("command line: an unreachable cluster prints one line and exits with 1", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  const { code, out, err } = await run("topic", "list", "--bootstrap-server", `127.0.0.1:${port}`);
  assertEquals([code, out], [1, ""]);
  assertEquals(lines(err).length, 1);
  assert(err.includes(`cannot connect to 127.0.0.1:${port}`), err);
});

Deno.test("command line: version prints the versions, the target and the commit on one line", async () => {
  const { code, out } = await run("version");
  assertEquals(code, 0);
  assertMatch(out, /^takhin \d+\.\d+\.\d+ \(deno \d+\.\d+\.\d+, [\w-]+\) commit [\w-]+\n$/);
});

Deno.test("command line: exits quietly if standard output is closed", async () => {
  const { code, err } = await runWith(
    {
      onOutput() {
        throw new Deno.errors.BrokenPipe();
      },
    },
    "config",
    "list",
  );
  assertEquals([code, err], [0, ""]);
});

Deno.test("command line: an unexpected error prints its stack trace and exits with 1", async () => {
  const { code, err } = await runWith({
    onOutput() {
      throw new TypeError("boom");
    },
  }, "version");
  assertEquals(code, 1);
  assert(err.includes("boom") && err.includes("output.ts"), err);
});

Deno.test("command line: a full disk behind standard output is reported on one line", async () => {
  const onOutput = () => {
    throw Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
  };
  const { code, err } = await runWith({ onOutput }, "version");
  assertEquals([code, err], [1, "takhin: failed to write the output: No space left on device\n"]);
});
