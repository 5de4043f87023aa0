import { assertEquals } from "../testing/assert.ts";

const WORKER = `
  import { lowerThreadPriority } from "${new URL("./thread_priority.ts", import.meta.url)}";
  self.postMessage(lowerThreadPriority());
`;

/** Returns the niceness of each thread of this process, by thread ID. */
async function niceness(): Promise<Map<number, number>> {
  // Deno blocks /proc without `--allow-all`.
  const args = ["-c", `cat /proc/${Deno.pid}/task/*/stat`];
  const { stdout } = await new Deno.Command("sh", { args }).output();
  const lines = new TextDecoder().decode(stdout).trim().split("\n");
  return new Map(lines.map((line) => {
    // The second field, in parentheses, may contain spaces. Niceness is field 19.
    const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
    return [parseInt(line), Number(fields[16])];
  }));
}

Deno.test({
  name: "lowerThreadPriority() affects only the calling worker thread",
  ignore: Deno.build.os !== "linux",
  async fn() {
    const before = await niceness();
    const module = URL.createObjectURL(new Blob([WORKER], { type: "text/typescript" }));
    const worker = new Worker(module, { type: "module" });
    const done = await new Promise((resolve) => {
      worker.onmessage = ({ data }) => resolve(data);
    });
    const after = await niceness();
    worker.terminate();
    URL.revokeObjectURL(module);
    assertEquals(done, true);
    const changed = [...after].filter(([thread, nice]) => nice !== (before.get(thread) ?? 0));
    assertEquals(changed.map(([, nice]) => nice), [10]);
    assertEquals(after.get(Deno.pid), before.get(Deno.pid));
  },
});
