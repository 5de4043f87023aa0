/** Invalid input to `deno task compile`. The `executable` part of `compat` tests its output. */
import { assertEquals, assertStringIncludes, assertThrows } from "../lib/testing/assert.ts";
import { readPayload } from "./executable_payload.ts";
import { ROOT } from "./staging.ts";
import { TARGETS } from "./targets.ts";

/** Runs the task with `deno` as the base binary, so that it never downloads `denort`. */
async function compile(...args: string[]): Promise<{ code: number; errors: string }> {
  const { code, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-all", `${ROOT}tools/compile.ts`, ...args],
    env: { DENORT_BIN: Deno.execPath() },
  }).output();
  return { code, errors: new TextDecoder().decode(stderr) };
}

Deno.test("compile rejects a DENORT_BIN that is for another target", async () => {
  const { name } = TARGETS.find((target) => target.name !== Deno.build.target)!;
  const { code, errors } = await compile("--target", name);
  assertEquals(code, 1);
  assertStringIncludes(errors, `is for ${Deno.build.target}; a binary for ${name} is required`);
});

Deno.test("compile rejects an output path that is a directory before it builds", async () => {
  const { code, errors } = await compile("--output", ROOT);
  assertEquals(code, 2);
  assertStringIncludes(errors, "is not a regular file");
});

Deno.test("readPayload() rejects a file without a payload, and a truncated payload", () => {
  const encode = (text: string) => new TextEncoder().encode(text);
  assertThrows(() => readPayload(encode("d3n0l4nd, but no metadata")), Error, "has no");
  assertThrows(() => readPayload(encode('d3n0l4nd\x7f\0\0\0\0\0\0\0{"argv":')), Error, "truncated");
});
