/** A connector really leaks, in a fake cgroup whose usage is that of the node's real children. */
import { sumOf } from "../../../lib/collections/sum.ts";
import { type ReadFile, readProcFile } from "../../../lib/os/proc_file.ts";
import { anonymousBytesOf } from "../../../lib/os/process_usage.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import type { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { launchProcess } from "../../../server/service_process/node/launchers.ts";
import type { Problem } from "../../../services/host.ts";
import { POLL } from "../../support/connect/connect_api.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const MIB = 2 ** 20;
const STARTED = "started a Connect worker";
const KILLED = "killed a child process to stay below the memory limit";
const RESTARTED = "task failed and will be restarted";

/** Only Linux has cgroups. */
const ON_LINUX = { ignore: Deno.build.os !== "linux" };

/** Task 0 leaks buffers, but stays below the default limit of a single worker. */
const BUFFER_LEAK = `import { setTimeout as sleep } from "node:timers/promises";
export default {
  type: "source",
  tasksMax: 2,
  async *read({ taskId, signal }) {
    const held = [];
    while (!signal.aborted) {
      if (taskId === 0 && held.length < 60) held.push(new Uint8Array(2 ** 23).fill(1));
      await sleep(10);
    }
  },
};`;

/** `prologue` runs before the leak starts. */
const heapLeak = (prologue = "") =>
  `import { setTimeout as sleep } from "node:timers/promises";
export default {
  type: "source",
  async *read({ signal }) {
    ${prologue}
    for (const held = []; !signal.aborted; await sleep(10)) held.push(Array(2 ** 20).fill(0.5));
  },
};`;

/** The node learns of the commit from the next heartbeat. */
const COMMIT = `yield { records: [{ topic: "leak", value: "a" }], offsets: [] };
await sleep(2500);`;

async function installLeak(code: string): Promise<TemporaryDirectory> {
  const plugins = await TemporaryDirectory.create();
  await Deno.mkdir(plugins.join("leak"));
  const manifest = { name: "leak", version: "1", type: "source" };
  await Deno.writeTextFile(plugins.join("leak", "plugin.json"), JSON.stringify(manifest));
  await Deno.writeTextFile(plugins.join("leak", "plugin.js"), code);
  return plugins;
}

function fakeCgroup(limitMib: number | null, usedBytes: () => number): ReadFile {
  return (path) => {
    if (path === "/sys/fs/cgroup/memory.max") {
      return limitMib === null ? "max" : `${limitMib * MIB}`;
    }
    if (path === "/sys/fs/cgroup/memory.stat") return `anon ${usedBytes()}`;
    return path.endsWith("/status") ? readProcFile(path) : null;
  };
}

const workerBytes = (logger: LogRecorder): number =>
  sumOf(logger.of(STARTED), ({ fields }) => anonymousBytesOf(fields.pid as number));

async function startNode(plugins: TemporaryDirectory, limitMib: number | null, workerMib = 1024) {
  const connect: ConnectNode = await ConnectNode.start({
    "takhin.connect.plugin.dirs": plugins.path,
    "takhin.connect.worker.memory.bytes": `${workerMib * MIB}`,
  }, { readProcFile: fakeCgroup(limitMib, () => workerBytes(connect.node.logger)) });
  return connect;
}

Deno.test(
  "memory budget: a leaking task fails, and stays failed until an operator restarts it",
  ON_LINUX,
  async () => {
    await using plugins = await installLeak(BUFFER_LEAK);
    await using connect = await startNode(plugins, 512);
    const lines = (message: string) => connect.node.logger.of(message);

    await connect.api.put("leak", { "connector.class": "leak", "tasks.max": "2" });
    const { trace } = await connect.api.waitForTask("leak", "FAILED");
    assertStringIncludes(trace!, "killed 3 times within an hour");
    assertStringIncludes(trace!, "of the cgroup's limit of 512 MiB");
    await connect.api.waitForTask("leak", "RUNNING", 1);
    assertEquals(lines(KILLED).map(({ fields }) => fields.connector), ["leak", "leak", "leak"]);
    const problems: Problem[] = (await (await fetch(`${connect.httpUrl}/health`)).json()).problems;
    assertEquals(
      problems.map(({ code }) => code).filter((code) => /^(connect|memory)/.test(code)).sort(),
      ["connectTaskFailed", "connectTaskProblem", "memoryLimitReached"],
    );

    // A restarted node knows only the status topic, like another broker that takes over the task.
    await connect.node.restart();
    await waitUntil(() => lines("task failed").length === 2, "the inherited failure", POLL);
    assertEquals(lines(KILLED).length, 3);
    assertStringIncludes(
      (await connect.api.waitForTask("leak", "FAILED")).trace!,
      "killed 3 times",
    );

    await connect.api.call("POST", "/connectors/leak/tasks/0/restart");
    await waitUntil(() => lines(KILLED).length > 3, "a new run", POLL);
  },
);

Deno.test(
  "memory budget: a task that keeps filling its heap without a commit fails",
  ON_LINUX,
  async () => {
    await using plugins = await installLeak(heapLeak());
    await using connect = await startNode(plugins, 2048, 256);
    const { api, node: { logger } } = connect;
    await api.put("leak", { "connector.class": "leak" });
    await waitUntil(
      () => logger.of("task failed").length + logger.of(RESTARTED).length >= 3,
      "3 runs",
      POLL,
    );
    assertEquals([logger.of(RESTARTED).length, logger.of(KILLED).length], [2, 0]);
    const { trace } = await api.waitForTask("leak", "FAILED");
    assertStringIncludes(trace!, "it ran out of memory");
    assertStringIncludes(trace!, "takhin.connect.worker.memory.bytes");
  },
);

for (
  const [condition, limitMib, prologue] of [
    ["it commits in between", 2048, COMMIT],
    ["there is no cgroup limit", null, ""],
  ] as const
) {
  Deno.test(
    `memory budget: a task that keeps filling its heap restarts if ${condition}`,
    ON_LINUX,
    async () => {
      await using plugins = await installLeak(heapLeak(prologue));
      await using connect = await startNode(plugins, limitMib, 256);
      const { api, node: { logger } } = connect;
      await api.put("leak", { "connector.class": "leak", "value.converter": "StringConverter" });
      await waitUntil(
        () => logger.of("task failed").length + logger.of(RESTARTED).length >= 3,
        "3 runs",
        POLL,
      );
      assertEquals(logger.of("task failed"), []);
      assertStringIncludes(logger.of(RESTARTED)[2].fields.error as string, "it ran out of memory");
    },
  );
}

Deno.test("memory budget: the service process restarts after it was killed", ON_LINUX, async () => {
  let usedMib = 0;
  await using connect = await ConnectNode.start({}, {
    readProcFile: fakeCgroup(512, () => usedMib * MIB),
    launchers: [(logger) => launchProcess(logger)],
  });
  const failures = () => connect.node.logger.of("the service process failed");
  const subjects = async () => (await fetch(`${connect.httpUrl}/registry/subjects`)).json();
  assertEquals(await subjects(), []);
  usedMib = 500;
  await waitUntil(() => failures().length > 0, "the kill", POLL);
  usedMib = 0;
  assertStringIncludes(failures()[0].fields.cause as string, "500 MiB of the cgroup's limit");
  assertEquals(await subjects(), []);
});
