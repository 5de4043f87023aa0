import { assertEquals } from "../testing/assert.ts";

const WORKER = `
  import { lowerThreadPriority } from "${new URL("./thread_priority.ts", import.meta.url)}";
  self.postMessage(lowerThreadPriority());
  setInterval(() => {}, 1000);
`;

/** It runs in its own process, because the workers of other tests lower their priority too. */
const PROGRAM = `
  const stat = () => new TextDecoder().decode(
    new Deno.Command("sh", { args: ["-c", "cat /proc/" + Deno.pid + "/task/*/stat"] }).outputSync().stdout,
  );
  const module = URL.createObjectURL(new Blob([${
  JSON.stringify(WORKER)
}], { type: "text/typescript" }));
  const before = stat();
  new Worker(module, { type: "module" }).onmessage = ({ data }) => {
    console.log(JSON.stringify({ done: data, pid: Deno.pid, before, after: stat() }));
    Deno.exit();
  };
`;

/** Returns the niceness of each thread, by thread ID. */
function nicenessIn(stat: string): Map<number, number> {
  return new Map(
    stat.trim().split("\n").map((line) => {
      // The second field, in parentheses, may contain spaces. Niceness is field 19.
      const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
      return [parseInt(line), Number(fields[16])];
    }),
  );
}

Deno.test({
  name: "lowerThreadPriority() affects only the calling worker thread",
  ignore: Deno.build.os !== "linux",
  async fn() {
    const command = new Deno.Command(Deno.execPath(), {
      args: ["eval", PROGRAM],
      stderr: "inherit",
    });
    const { stdout } = await command.output();
    const result = JSON.parse(new TextDecoder().decode(stdout));
    const [before, after] = [result.before, result.after].map(nicenessIn);
    assertEquals(result.done, true);
    // New threads inherit the niceness of the process.
    const inherited = before.get(result.pid);
    const changed = [...after].filter(([id, nice]) => nice !== (before.get(id) ?? inherited));
    assertEquals(changed.map(([, nice]) => nice), [10]);
    assertEquals(after.get(result.pid), before.get(result.pid));
  },
});
