/** A connector really leaks, in a fake cgroup whose usage is that of the node's real workers. */
import { sumOf } from "../../../lib/collections/sum.ts";
import { readProcFile } from "../../../lib/os/proc_file.ts";
import { anonymousBytesOf } from "../../../lib/os/process_usage.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import type { Problem } from "../../../services/host.ts";
import { POLL } from "../../support/connect/connect_api.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const LIMIT_BYTES = 512 * 2 ** 20;
const STARTED = "started a Connect worker";
const KILLED = "killed a child process to stay below the memory limit";

/** Task 0 leaks, but stays below the limit of a single worker. */
const PLUGIN = `import { setTimeout as sleep } from "node:timers/promises";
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

Deno.test("memory budget: a leaking task fails, and stays failed until an operator restarts it", {
  ignore: Deno.build.os !== "linux", // Only Linux has cgroups.
}, async () => {
  await using plugins = await TemporaryDirectory.create();
  await Deno.mkdir(plugins.join("leak"));
  const manifest = { name: "leak", version: "1", type: "source" };
  await Deno.writeTextFile(plugins.join("leak", "plugin.json"), JSON.stringify(manifest));
  await Deno.writeTextFile(plugins.join("leak", "plugin.js"), PLUGIN);
  const lines = (message: string) => connect.node.logger.of(message);
  const read = (path: string): string | null => {
    if (path === "/sys/fs/cgroup/memory.max") return `${LIMIT_BYTES}`;
    if (path !== "/sys/fs/cgroup/memory.stat") {
      return path.endsWith("/status") ? readProcFile(path) : null;
    }
    return `anon ${sumOf(lines(STARTED), ({ fields }) => anonymousBytesOf(fields.pid as number))}`;
  };
  await using connect: ConnectNode = await ConnectNode.start(
    { "takhin.connect.plugin.dirs": plugins.path },
    { readProcFile: read },
  );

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
  assertStringIncludes((await connect.api.waitForTask("leak", "FAILED")).trace!, "killed 3 times");

  await connect.api.call("POST", "/connectors/leak/tasks/0/restart");
  await waitUntil(() => lines(KILLED).length > 3, "a new run", POLL);
});
