/** A runtime that is too old is reported before any module fails to load on it. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { runText } from "../../support/processes/run.ts";

/** Fakes an old Deno version, imports the module, and then runs `then`. */
async function runOnOldRuntime(module: "main.ts" | "mod.ts", then = "") {
  const program = `
    const version = { ...Deno.version, deno: "2.7.11" };
    Object.defineProperty(Deno, "version", { value: version });
    const module = await import("${new URL(`../../../${module}`, import.meta.url)}");
    ${then}
  `;
  return await runText([Deno.execPath(), "eval", "--quiet", program], { env: { NO_COLOR: "1" } });
}

const TOO_OLD_ERROR = /Deno 2\.7\.11 is too old: .* use `npx -y deno@[\d.]+` instead of `deno`/;

Deno.test("old runtime: the program exits with one line that names the required version", async () => {
  const { code, stdout, stderr } = await runOnOldRuntime("main.ts");
  assertEquals([code, stdout], [2, ""]);
  assertMatch(stderr, /^takhin: [^\n]+\n$/);
  assertMatch(stderr, TOO_OLD_ERROR);
});

Deno.test("old runtime: importing mod.ts fails", async () => {
  const { code, stdout, stderr } = await runOnOldRuntime("mod.ts", "console.log(module)");
  assertEquals([code, stdout], [1, ""]);
  assertMatch(stderr, TOO_OLD_ERROR);
});
