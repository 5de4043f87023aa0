/** Connectors in clusters that are restored from a snapshot, or from the object store. */
import { cp, readdir } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import type { StoreStatus } from "../../../cluster/remote_restore/status.ts";
import { CONNECT_CONFIGS_TOPIC, CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import {
  appendLines,
  FAST_START,
  fileSink,
  fileSource,
  waitForLines,
  waitForValues,
} from "../../support/connect/connect_node.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { runProgram, startArguments } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

async function takhin(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(args);
  assertEquals(code, 0, stderr);
  return stdout;
}

async function start(
  root: TemporaryDirectory,
  name: string,
  configs: Record<string, string> = {},
): Promise<NodeProcess & { api: ConnectApi }> {
  const address = `${HOST}:${freePort()}`;
  const files = root.join("files");
  await Deno.mkdir(files, { recursive: true });
  const settings = {
    ...FAST_START,
    ...configs,
    "takhin.http.address": address,
    "takhin.connect.file.dirs": files,
  };
  const node = await NodeProcess.start({ dataDirectory: root.join(name), settings });
  return Object.assign(node, { api: new ConnectApi(`http://${address}/connect`) });
}

const urlOf = (root: TemporaryDirectory, store: string): string =>
  pathToFileURL(root.join(store)).href;

const tiering = (root: TemporaryDirectory, store: string): Record<string, string> => ({
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "200",
  "takhin.remote.url": urlOf(root, store),
  "takhin.encryption.keys": `k=${new Uint8Array(32).toBase64()}`,
});

async function filesWith(text: string, directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries.filter((each) => each.isFile()).map((each) => `${each.parentPath}/${each.name}`)
    .filter((path) => Deno.readTextFileSync(path).includes(text));
}

const valuesOf = (node: NodeProcess, topic: string, count: number): Promise<(string | null)[]> =>
  node.withClient((client) => waitForValues(client, topic, count));

Deno.test("after a snapshot restore, a source resumes only if its topic was restored", async () => {
  await using root = await TemporaryDirectory.create();
  await using original = await start(root, "original");
  await appendLines(root.join("files/in"), "a");
  for (const name of ["kept", "omitted"]) {
    await original.api.put(name, fileSource("in", name));
    await valuesOf(original, name, 1);
  }
  await original.stop();
  const snapshot = root.join("snapshot");
  const source = root.join("original");
  await takhin("snapshot", "create", "--all-topics", "--to", snapshot, "--log-dirs", source);
  const topics = [...CONNECT_TOPICS, "kept"].join();
  await takhin("snapshot", "restore", snapshot, "--topics", topics, "--to", root.join("restored"));

  await appendLines(root.join("files/in"), "b");
  await using restored = await start(root, "restored");
  for (const name of ["kept", "omitted"]) {
    await takhin("connector", "resume", name, "--url", restored.api.url);
  }
  assertEquals(await valuesOf(restored, "kept", 2), ["a", "b"]);
  const { trace } = await restored.api.waitForTask("omitted", "FAILED");
  assertStringIncludes(trace!, "omitted-0 has lost records");
});

Deno.test("beside its original, a restored sink writes nothing until it is resumed", async () => {
  await using root = await TemporaryDirectory.create();
  await using original = await start(root, "original");
  await appendLines(root.join("files/in"), "a");
  await original.api.put("source", fileSource("in", "lines"));
  await original.api.put("sink", { ...fileSink("out", "lines"), "any.key": "hunter22" });
  await waitForLines(root.join("files/out"), (lines) => lines.includes("a"));
  const create = ["snapshot", "create", "--all-topics", "--log-dirs", root.join("original")];
  assertStringIncludes(
    await takhin(...create, "--part", "--to", root.join("snapshot"), "-b", original.address),
    "has the connectors' passwords",
  );
  const shared = root.join("shared");
  const output = await takhin(
    ...create,
    "--to",
    shared,
    "--without-secrets",
    "-b",
    original.address,
  );
  assertStringIncludes(output, "The snapshot omits: connectors.");
  assertEquals(await filesWith("hunter22", shared), []);
  assertEquals((await filesWith("hunter22", root.join("snapshot"))).length, 1);
  await takhin("snapshot", "restore", root.join("snapshot"), "--to", root.join("restored"));

  const control = (node: { api: ConnectApi }, verb: string) =>
    takhin("connector", verb, "sink", "--url", node.api.url);
  {
    await using restored = await start(root, "restored");
    await restored.api.waitForTask("source", "FAILED");
    await restored.api.waitForTask("sink", "FAILED");
    await control(restored, "pause");
    await restored.api.put("sink", { ...fileSink("out", "lines"), "any.key": "changed" });
    await runProgram(["produce", "lines", "-b", restored.address], { input: "test\n" });
  }
  await using restored = await start(root, "restored");
  assertStringIncludes((await restored.api.waitForTask("sink", "FAILED")).trace!, "from a backup");
  assertEquals(await Deno.readTextFile(root.join("files/out")), "a\n");
  await control(restored, "resume");
  await waitForLines(root.join("files/out"), (lines) => lines.includes("test"));
});

Deno.test("after a restore from the object store, a connector waits for its restart", async () => {
  await using root = await TemporaryDirectory.create();
  await using original = await start(root, "original", tiering(root, "store"));
  await appendLines(root.join("files/in"));
  await original.api.put("source", fileSource("in", "lines"));
  await original.api.waitForTask("source", "RUNNING");
  await until(async () => {
    const output = await takhin("remote", "status", "--url", urlOf(root, "store"), "--json");
    const { partitions, unknownDirectories }: StoreStatus = JSON.parse(output);
    return unknownDirectories.length === 0 &&
      partitions.some(({ topic, endOffset }) => topic === CONNECT_CONFIGS_TOPIC && endOffset > 0);
  }, "the backup of the connector");
  await original.stop();
  const [, ...settings] = startArguments({
    ...tiering(root, "store"),
    "log.dirs": root.join("restored"),
  });
  await takhin("remote", "restore", ...settings, "--apply");

  await appendLines(root.join("files/in"), "a");
  await using restored = await start(root, "restored", tiering(root, "store"));
  const { trace } = await restored.api.waitForTask("source", "FAILED");
  assertStringIncludes(trace!, "`takhin connector restart source`");
  await takhin("connector", "restart", "source", "--url", restored.api.url);
  assertEquals(await valuesOf(restored, "lines", 1), ["a"]);
});

Deno.test("a clone that shares the store of a running node does not run its connectors", async () => {
  await using root = await TemporaryDirectory.create();
  const configs = tiering(root, "store");
  await using first = await start(root, "original", configs);
  await appendLines(root.join("files/in"));
  await first.api.put("source", fileSource("in", "lines"));
  await first.stop();
  await cp(root.join("original"), root.join("clone"), { recursive: true });
  await using original = await start(root, "original", configs);
  await original.api.waitForTask("source", "RUNNING");

  await using clone = await start(root, "clone", configs);
  await until(async () => {
    const { tasks: [{ trace = "" }] } = await clone.api.status("source");
    return trace.includes("Connectors do not run in a copy");
  }, "the clone to hold its task");
  await appendLines(root.join("files/in"), "a");
  assertEquals(await valuesOf(original, "lines", 1), ["a"]);
});
