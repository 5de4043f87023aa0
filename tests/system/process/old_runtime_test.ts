/** What users of a runtime that is too old are told, before anything that it cannot load. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";

/** Says that the runtime is an old one, then imports a module, then runs something. */
async function runOnOldRuntime(module: "main.ts" | "mod.ts", then = "") {
  const program = `
    const version = { ...Deno.version, deno: "2.7.11" };
    Object.defineProperty(Deno, "version", { value: version });
    const module = await import("${new URL(`../../../${module}`, import.meta.url)}");
    ${then}
  `;
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", "--quiet", program],
    env: { NO_COLOR: "1" },
  }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

const REFUSAL = /Deno 2\.7\.11 is too old: .* use `npx -y deno@[\d.]+` instead of `deno`/;

Deno.test("on a runtime that is too old the program ends with one line that names the right one", async () => {
  const { code, stdout, stderr } = await runOnOldRuntime("main.ts");
  assertEquals([code, stdout], [2, ""]);
  assertMatch(stderr, /^takhin: [^\n]+\n$/);
  assertMatch(stderr, REFUSAL);
});

Deno.test("on a runtime that is too old no broker can be embedded", async () => {
  const { code, stdout, stderr } = await runOnOldRuntime("mod.ts", "console.log(module)");
  assertEquals([code, stdout], [1, ""]);
  assertMatch(stderr, REFUSAL);
});
