/** The plugins are written as a bundler would emit them, so these tests also fix the format of bundles. */
import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { checkConfig } from "../../config/config_def.ts";
import { DataError, FatalError, RetriableError } from "../../data/errors.ts";
import type { Plugin } from "../plugin.ts";
import { FakeTask, sinkRecords } from "../testing/fake_task.ts";
import { hasBlockedThread } from "./blocked_threads.ts";
import type { Manifest } from "./discovery.ts";
import { loadSandboxedPlugin } from "./sandboxed_plugin.ts";

const PRELUDE = `const fail = (name) => {
  throw Object.assign(new Error(name), { [Symbol.for("takhin.connect." + name)]: true });
};`;

async function load<T extends Manifest["type"]>(
  type: T,
  code: string,
  grants: Partial<Manifest> = {},
) {
  await using directory = await TemporaryDirectory.create();
  const bundlePath = directory.join("plugin.js");
  await Deno.writeTextFile(bundlePath, PRELUDE + code);
  const none = { hosts: [], directories: { read: [], write: [] }, variables: [] };
  const plugin = await loadSandboxedPlugin({
    name: "p",
    version: "1",
    type,
    bundlePath,
    ...none,
    ...grants,
  });
  return plugin as Extract<Plugin, { type: T extends "transform" ? "transformation" : T }>;
}

/** Its `put` evaluates the value of each record as code. */
const SCRIPTED_SINK = `import fs from "node:fs";
export default { type: "sink", open: ({ reject, log }) => ({
  async put(records) { for (const record of records) await eval(record.value); },
}) };`;

async function scriptedSink(task: FakeTask, grants?: Partial<Manifest>) {
  const sink = await (await load("sink", SCRIPTED_SINK, grants)).open({}, task);
  return {
    run: (...scripts: string[]) => sink.put(sinkRecords(scripts)),
    [Symbol.asyncDispose]: () => sink.close(),
  };
}

Deno.test("sandbox: a source gets its config and offset, and is notified of commits", async () => {
  const source = await load(
    "source",
    `export default {
    type: "source",
    config: { step: { type: "int", min: 1, doc: "The step." } },
    validate: ({ config }) => ({ step: config.step > 9 ? "Too large" : undefined }),
    async *read({ config, offset, log }) {
      const id = (await offset({ table: "a" })).id + config.step;
      yield {
        records: [{ topic: "t", value: { id } }],
        offsets: [{ partition: { table: "a" }, offset: { id } }],
        onCommit: () => log.info("committed", { id }),
      };
    },
  };`,
  );
  const task = Object.assign(new FakeTask(), { storedOffset: { id: 40 } });
  assertEquals([source.tasksMax, checkConfig(source.config, { step: "0" }).length], [1, 1]);
  assertEquals(await source.validate!({ step: "10" }, task), [
    { key: "step", severity: "error", message: "Too large" },
  ]);
  const batches = source.read({ step: "2" }, task)[Symbol.asyncIterator]();
  const { records, offsets, onCommit } = (await batches.next()).value;
  assertEquals([records[0].value, offsets[0].offset], [new Map([["id", 42n]]), { id: 42 }]);
  const end = batches.next();
  onCommit();
  assertEquals((await end).done, true);
  assertEquals(task.logger.of("committed")[0].fields, { id: 42, plugin: "p" });
});

Deno.test("sandbox: a source that ignores its signal is terminated after the task stops", async () => {
  const source = await load(
    "source",
    `export default { type: "source", async *read() {
    console.log("waiting");
    await new Promise(() => {});
  } };`,
  );
  const clock = new ManualClock();
  const task = new FakeTask(clock);
  const next = source.read({}, task)[Symbol.asyncIterator]().next();
  await waitUntil(() => task.logger.of("waiting").length > 0);
  task.stop.abort();
  clock.jump(3000);
  clock.advance(0);
  assertEquals((await next).done, true);
  assertEquals(task.logger.of("terminating a plugin that did not stop in time").length, 1);
});

Deno.test("sandbox: a transform's batch has a result or an error of the right kind per record", async () => {
  const plugin = await load(
    "transform",
    `export default { type: "transform", create: () => (record) => {
    if (typeof record.value === "string") fail(record.value);
    return record.value === 0 ? null : Promise.resolve({ ...record, value: record.value + 1 });
  } };`,
  );
  const transformation = plugin.create({}, new FakeTask());
  const records = sinkRecords([1n, 0n, "BadRecordError", "RetriableError", "Bug"]);
  const [changed, dropped, ...errors] = await transformation.applyAll!(records);
  await transformation.close!();
  assertEquals([changed, dropped], [{ ...records[0], value: 2n }, null]);
  assertEquals(errors.map((error) => error!.constructor), [DataError, RetriableError, FatalError]);
  assertStringIncludes((errors[2] as Error).stack!, "/plugin.js:2:");
});

Deno.test("sandbox: a rejected record fails the put unless it is tolerated, even if the sink ignores that", async () => {
  const task = new FakeTask();
  await using sink = await scriptedSink(task);
  await sink.run("0", "reject(record, 'bad')");
  assertEquals(task.rejected, [[1, "bad"]]);
  await assertRejects(() => sink.run("reject({ ...record }, 'bad')"), FatalError, "current put");
  task.toleratesErrors = false;
  await assertRejects(() => sink.run("void reject(record, new Error('bad'))"), DataError, "bad");
});

Deno.test("sandbox: a plugin can use only the hosts, directories and variables of its manifest", async () => {
  await using files = await TemporaryDirectory.create();
  const [read, write, other] = ["read", "write", "other"].map((name) => files.join(name));
  for (const path of [read, write, other]) {
    await Deno.mkdir(path);
    await Deno.writeTextFile(`${path}/a.js`, "");
  }
  const serve = () =>
    Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => new Response());
  await using listed = serve();
  await using unlisted = serve();
  const get = ({ addr }: typeof listed) =>
    `fetch("http://127.0.0.1:${addr.port}").then((r) => r.text())`;
  const granted = [
    get(listed),
    `fs.readFileSync("${read}/a.js")`,
    `Deno.writeTextFile("${write}/a.js", "")`,
    "Deno.env.get('PLUGIN_LISTED')",
  ];
  const denied = [
    get(unlisted),
    `fs.readFileSync("${other}/a.js")`,
    `Deno.writeTextFile("${read}/a.js", "")`,
    "Deno.env.get('PLUGIN_UNLISTED')",
  ];
  await using sink = await scriptedSink(new FakeTask(), {
    hosts: [`127.0.0.1:${listed.addr.port}`],
    directories: { read: [read], write: [write] },
    variables: ["PLUGIN_LISTED"],
  });
  await sink.run(
    ...granted,
    "require('os').hostname()",
    "if (process.env.PLUGIN_UNLISTED !== undefined) fail('Set')",
  );
  for (const script of denied) {
    await assertRejects(() => sink.run(script), FatalError, "plugin.json");
  }
  await assertRejects(() => sink.run(`import("${read}/a.js")`), FatalError, "only node: modules");
  await using bare = await scriptedSink(new FakeTask());
  for (const script of granted) {
    await assertRejects(() => bare.run(script), FatalError, "plugin.json");
  }
});

Deno.test("sandbox: a host may be a wildcard", async () => {
  const expect = (host: string, isGranted: boolean) =>
    `if ((Deno.permissions.querySync({ name: "net", host: "${host}" }).state === "granted") !== ${isGranted}) fail("${host}")`;
  await using subdomains = await scriptedSink(new FakeTask(), { hosts: ["*.example.invalid"] });
  await subdomains.run(expect("a.example.invalid:443", true), expect("other.invalid", false));
  await using all = await scriptedSink(new FakeTask(), { hosts: ["*"] });
  await all.run(expect("other.invalid", true));
});

Deno.test("sandbox: every way to print goes to the log, and a flood is dropped visibly", async () => {
  const task = new FakeTask();
  await using sink = await scriptedSink(task);
  await sink.run(
    "console.log('a', 1)",
    "console.error('b')",
    "console.dir('c')",
    "process.stdout.write('d\\n')",
    "Deno.stdout.write(Buffer.from('e'))",
    "fs.writeSync(1, 'f')",
    "new Promise((resolve) => fs.write(1, 'g', resolve))",
    "require('console').info('h')",
  );
  assertEquals(task.logger.lines.map(({ level, message }) => `${level} ${message}`), [
    "info a 1",
    "error b",
    "info 'c'",
    ...[..."defgh"].map((text) => `info ${text}`),
  ]);
  await sink.run("for (let i = 0; i < 1500; i++) log.info('flood')");
  await waitUntil(() => task.logger.of("dropped log lines of a plugin").length > 0);
  const [{ fields }] = task.logger.of("dropped log lines of a plugin");
  assertEquals(task.logger.of("flood").length + Number(fields.count), 1500);
});

Deno.test("sandbox: an uncaught error or an exit fails the task", async () => {
  const plugin = await load("sink", SCRIPTED_SINK);
  const cases = [
    ["setTimeout(() => fail('BadRecordError'))", "BadRecordError"],
    ["void Promise.reject(new Error('unhandled'))", "unhandled"],
    ["try { process.exit(0); } catch {}", "must not exit"],
  ];
  for (const [script, message] of cases) {
    const sink = await plugin.open({}, new FakeTask());
    await assertRejects(
      () => sink.put(sinkRecords([script, "new Promise(() => {})"])),
      FatalError,
      message,
    );
    await assertRejects(() => sink.flush!(), FatalError, message);
    await sink.close();
  }
});

Deno.test("sandbox: a busy loop fails the task and is reported, but an idle plugin is not", async () => {
  // The loop ends when this directory is deleted, because nothing else could stop it in this process.
  await using directory = await TemporaryDirectory.create();
  const clock = new ManualClock();
  const task = new FakeTask(clock);
  await using sink = await scriptedSink(task, {
    directories: { read: [directory.path], write: [] },
  });
  for (let seconds = 0; seconds < 40; seconds++) {
    clock.advance(1000);
    await sink.run("0");
  }
  assert(!hasBlockedThread(clock, 0));
  const busy = sink.run(`log.info("looping"); while (fs.existsSync("${directory.path}"));`);
  await waitUntil(() => task.logger.of("looping").length > 0);
  clock.advance(31_000);
  await assertRejects(() => busy, FatalError, "endless loop");
  assertEquals([hasBlockedThread(clock, 0), hasBlockedThread(clock, 1)], [true, false]);
});

Deno.test("sandbox: a broken bundle is rejected with the reason", async () => {
  const cases = [
    ['import "./other.js"; fail("Ran");', 'imports "./other.js"'],
    ["export default {", "Unexpected end of input"],
    ["export const sink = {};", "default export"],
    ["module.exports = {};", "--format=esm"],
    ['export default { type: "source", read() {} };', 'plugin.json has the type "sink"'],
  ];
  for (const [code, message] of cases) {
    const error = await assertRejects(() => load("sink", code), FatalError, message);
    assert(error.message.startsWith("failed to load the plugin /"), error.message);
  }
});
