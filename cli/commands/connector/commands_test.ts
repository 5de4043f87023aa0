import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { POLL } from "../../../tests/support/connect/connect_api.ts";
import {
  appendLines,
  ConnectNode,
  fileSink,
  fileSource,
} from "../../../tests/support/connect/connect_node.ts";
import { runProgram } from "../../../tests/support/processes/takhin.ts";
import { lines, run } from "../../testing/run.ts";

/** A name that needs escaping in a URL. */
const NAME = "in/a?b%";

class Session {
  constructor(readonly node: ConnectNode) {}

  run(...args: string[]) {
    return run("connector", ...args, "--http", this.node.httpUrl);
  }

  /** Requires the exit code, and returns both outputs. */
  async text(args: readonly string[], expectedCode = 0): Promise<string> {
    const { code, out, err } = await this.run(...args);
    assertEquals(code, expectedCode, `${args.join(" ")}: ${out}${err}`);
    return out + err;
  }

  async json(args: readonly string[], expectedCode = 0) {
    return JSON.parse(await this.text([...args, "--json"], expectedCode));
  }

  async file(content: object | string): Promise<string> {
    const path = this.node.files.join("input.json");
    await Deno.writeTextFile(path, typeof content === "string" ? content : JSON.stringify(content));
    return path;
  }

  /** Waits until the output matches, with single spaces between its columns. */
  async shows(args: readonly string[], pattern: RegExp): Promise<void> {
    const poll = async () => pattern.exec((await this.text(args)).replace(/ +/g, " "));
    await waitFor(poll, `${args.join(" ")} to print ${pattern}`, POLL);
  }
}

async function createAndInspect(cli: Session): Promise<void> {
  const input = cli.node.files.join("lines");
  await appendLines(input, "a", "b");
  const file = await cli.file({ name: NAME, config: fileSource(input, "overridden") });
  assertEquals(
    await cli.text(["create", file, "--set", "topic=lines", "--wait"]),
    `Created connector ${NAME}.\nConnector ${NAME} is RUNNING.\n`,
  );
  assertEquals(await cli.node.waitForValues("lines", 2), ["a", "b"]);
  assertStringIncludes(await cli.text(["create", file], 1), "already exists");
  await cli.shows(["list"], /^in\/a\?b% source RUNNING 1 RUNNING 2 .* 0$/m);
  await cli.shows(["describe", NAME], /^Topics: lines\n[^]*^ 0 RUNNING \S+ \S+ 2 2 0 0 0 /m);
  assertEquals((await cli.json(["describe", NAME])).progress[0].records_written, 2);

  const exported = await cli.file(await cli.text(["config", NAME]));
  assertEquals(await cli.json(["apply", exported]), {
    name: NAME,
    created: false,
    changedKeys: [],
  });
  const words = ["connector", "pause", "--http", cli.node.httpUrl, "in"];
  assertEquals(lines((await run("__complete", "words", ...words)).out), ["words", `${NAME}\t`]);
}

async function changeOffsets(cli: Session): Promise<void> {
  assertEquals((await cli.json(["pause", NAME, "--wait"])).state, "PAUSED");
  assertStringIncludes(await cli.text(["reset-offsets", NAME, "--execute"], 1), "is not stopped");
  assertEquals((await cli.json(["stop", NAME, "--wait"])).state, "STOPPED");
  const offsets = () => cli.text(["offsets", NAME, "--json"]);
  const before = await offsets();
  const after = before.replace('"position":4', '"position":2');
  assert(after !== before, before);
  const file = await cli.file(after);
  assertStringIncludes(await cli.text(["set-offsets", NAME, file]), "Nothing was changed.");
  assertEquals((await cli.json(["reset-offsets", NAME])).dryRun, true);
  assertEquals(await offsets(), before);
  await cli.text(["set-offsets", NAME, file, "--execute"]);
  assertEquals(await offsets(), after);
  await cli.text(["reset-offsets", NAME, "--execute"]);
  assertEquals(await offsets(), '{"offsets":[]}\n');
  await cli.text(["resume", NAME]);
  assertEquals(await cli.node.waitForValues("lines", 4), ["a", "b", "a", "b"]);
}

async function failAndRepair(cli: Session): Promise<void> {
  const config = { ...fileSink(cli.node.files.join("out"), "lines"), "tasks.max": 1 };
  const args = ["connector", "apply", "-", "--name", "out", "--state", "stopped"];
  const created = await runProgram([...args, "--http", cli.node.httpUrl], {
    input: JSON.stringify({ ...config, "value.converter": "JsonConverter" }),
  });
  assertEquals(created, { code: 0, stdout: "Created connector out.\n", stderr: "" });
  await cli.shows(["list"], /^out sink STOPPED - - - - -$/m);
  await cli.text(["resume", "out"]);
  await cli.shows(["describe", "out"], / 0 FAILED [^]*Error of task 0:\n .*JSON/i);
  assertEquals((await cli.json(["resume", "out", "--wait"], 1)).state, "FAILED");
  assertEquals((await cli.json(["restart", NAME, "--failed"])).restartedTasks, []);
  assertEquals((await cli.json(["restart", "out", "--failed"])).restartedTasks, [0]);
  assertStringIncludes(await cli.text(["restart", "out", "--task", "7"], 1), "Unknown task");
  await cli.text([
    "alter",
    "out",
    "--set",
    "value.converter=StringConverter",
    "--unset",
    "tasks.max",
  ]);
  assert(!("tasks.max" in (await cli.json(["config", "out"])).config));
  await cli.shows(["list"], /^out sink RUNNING 1 RUNNING 4 0 records - 0$/m);
  assertEquals(await cli.json(["delete", "out"]), { name: "out", deleted: true });
  assertStringIncludes(await cli.text(["describe", "out"], 1), "(HTTP 404)");
}

async function validateAndListPlugins(cli: Session): Promise<void> {
  const file = await cli.file({ "name": "bad", "connector.class": "FileStreamSource" });
  const { isValid, errors } = await cli.json(["validate", file], 1);
  assert(!isValid && errors.some(({ key }: { key: string }) => key === "topic"));
  assertStringIncludes(await cli.text(["apply", file], 1), "\n  topic: Missing required");
  await cli.shows(["plugins", "--all"], /JsonConverter converter/);
  assertStringIncludes(await cli.text(["keys", "FileStreamSource"]), "topic (string, required)");
}

Deno.test("connector commands manage the connectors of a node", async (t) => {
  await using node = await ConnectNode.start();
  const cli = new Session(node);
  await t.step(
    "a created connector is listed, described and exported",
    () => createAndInspect(cli),
  );
  await t.step("offsets change only with --execute", () => changeOffsets(cli));
  await t.step("a failed task is reported and can be repaired", () => failAndRepair(cli));
  await t.step("an invalid config is rejected by key", () => validateAndListPlugins(cli));
});
