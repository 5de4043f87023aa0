import { assertEquals, assertStringIncludes } from "../testing/assert.ts";
import { addonProblem, runtimeProblem } from "./runtime.ts";

Deno.test("runtimeProblem() accepts the current, minimum and later versions", () => {
  assertEquals(runtimeProblem(), null);
  for (const version of ["2.9.0", "2.9.10", "2.10.0", "2.10.0-rc.1", "2.9.7+1a2b3c4", "3.0.0"]) {
    assertEquals(runtimeProblem(version), null, version);
  }
});

Deno.test("runtimeProblem() rejects an older version and suggests a command", () => {
  for (const version of ["1.46.3", "2.7.11", "2.8.12", "2.8.3+1a2b3c4"]) {
    const problem = runtimeProblem(version, "x86_64-unknown-linux-gnu")!;
    assertStringIncludes(problem, `Deno ${version} is too old`);
    assertStringIncludes(problem, "`npx -y deno@2.9.0`");
  }
});

Deno.test("runtimeProblem() suggests another image on musl, where npx cannot run Deno", () => {
  const problem = runtimeProblem("2.7.4", "x86_64-alpine-linux-musl")!;
  assertEquals([problem.includes("node:slim"), problem.includes("npx")], [true, false]);
});

Deno.test("addonProblem() reports the loader's error instead of the package's advice", () => {
  const mapping = new Error("/tmp/a.node: failed to map segment from shared object\n  path: /tmp");
  const fallback = new Error("Cannot find module './a.wasi.cjs'", { cause: mapping });
  const error = new Error("Cannot find native binding. npm has a bug.", { cause: fallback });
  const [reason, advice] = addonProblem(error)!.split("\n");
  assertEquals(
    reason,
    "failed to load a native library: /tmp/a.node: failed to map segment from shared object",
  );
  assertStringIncludes(advice, "set TMPDIR");
});

Deno.test("addonProblem() returns null for other errors", () => {
  assertEquals(addonProblem(new SyntaxError("Unexpected token")), null);
  assertEquals(addonProblem("native binding"), null);
  // Another TMPDIR would not help if the addon is not embedded.
  const cause = new Error("Cannot find module './a.node'");
  assertEquals(addonProblem(new Error("Cannot find native binding.", { cause })), null);
});
