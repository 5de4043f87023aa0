/** A connector that allocates until it is stopped, in pods whose processes the kernel would all kill together. */
import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { curl, PODS, type Site } from "./site.ts";

const PLUGIN = {
  "plugin.json": JSON.stringify({ name: "leak", version: "1", type: "source" }),
  "plugin.js": `
    import { setTimeout as sleep } from "node:timers/promises";
    export default {
      type: "source",
      async *read({ signal }) {
        const retained = [];
        while (!signal.aborted) {
          retained.push(new Uint8Array(4 * 2 ** 20).fill(1));
          await sleep(20);
        }
      },
    };`,
};

export async function createLeakingPlugin({ operator }: Site): Promise<void> {
  for (const [name, text] of Object.entries(PLUGIN)) await operator.write(name, text);
  await operator.shell(
    "kubectl create configmap leak --from-file=plugin.json --from-file=plugin.js",
  );
}

export async function runLeakingConnector({ operator, guest }: Site): Promise<void> {
  const cgroup = "kubectl exec takhin-0 -c takhin -- cat /sys/fs/cgroup/memory.oom.group";
  assertEquals(await operator.shell(cgroup), "1\n");
  const connector = (path: string) => curl(`/connect/connectors/leak${path}`);
  await guest.shell(`${connector("/config")} -X PUT --json '{ "connector.class": "leak" }'`);
  await guest.waitFor(`${connector("/status")} | grep FAILED`);
  const { tasks: [task] } = JSON.parse(await guest.shell(connector("/status")));
  assertStringIncludes(task.trace, "exceeded the node's memory budget");
  const logs = await Promise.all(PODS.map((pod) => operator.shell(`kubectl logs ${pod}`)));
  const affected = logs.filter((log) => log.includes("to stay below the memory limit"));
  assertEquals(affected.length, 1, "the number of brokers that killed a worker");
  assertEquals(await guest.shell("grep -w oom_kill /proc/vmstat"), "oom_kill 0\n");
}
