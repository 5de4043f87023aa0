import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { parseSourceFile, type SourceFile } from "./import_graph.ts";
import { DIRECTORY_FILES_MAX } from "./rules.ts";
import { findViolations } from "./violations.ts";

function importing(path: string, target: string, isTypeOnly = false): SourceFile {
  return { path, text: "", imports: [{ target, isPackage: !target.includes("."), isTypeOnly }] };
}

function assertAllowed(...files: SourceFile[]): void {
  assertEquals(findViolations(files), []);
}

function assertRejected(reason: string, ...files: SourceFile[]): void {
  const violations = findViolations(files);
  assertEquals(violations.length, 1);
  assertStringIncludes(violations[0], reason);
}

Deno.test("layer check: product code imports only the layers that its rule lists", () => {
  assertAllowed(importing("server/a.ts", "broker/b.ts"), importing("lib/a.ts", "deno.json"));
  assertRejected("broker must not import server", importing("broker/a.ts", "server/b.ts", true));
  assertRejected("broker must not import client", importing("broker/a.ts", "client/b.ts"));
  assertRejected("client must not import broker", importing("client/a.ts", "broker/b.ts"));
});

Deno.test("layer check: a service reaches its node only through services/host.ts", () => {
  const proxy = "services/proxy/a.ts";
  assertAllowed(importing(proxy, "services/host.ts"), importing(proxy, "services/registry/b.ts"));
  assertRejected("must not import services/host", importing(proxy, "services/host/caller.ts"));
  assertRejected("must not import server", importing(proxy, "server/b.ts"));
  assertRejected("must not import services/proxy", importing("services/http/a.ts", proxy));
});

Deno.test("layer check: the web app imports only types, and only from the console API", () => {
  const page = "services/console/web/a.tsx";
  assertAllowed(importing(page, "services/console/api/b.ts", true));
  assertRejected("import type", importing(page, "services/console/api/b.ts"));
  assertRejected("must not import lib", importing(page, "lib/b.ts", true));
});

Deno.test("layer check: product code never imports test code", () => {
  for (const target of ["lib/testing/b.ts", "broker/b_test.ts", "tests/support/b.ts"]) {
    assertRejected("must not import test code", importing("broker/a.ts", target));
  }
});

Deno.test("layer check: test code imports lower layers and the test harnesses", () => {
  for (const path of ["client/a_test.ts", "client/testing/a.ts"]) {
    for (const target of ["broker/b.ts", "server/b.ts", "tests/support/b.ts", "tests/sim/b.ts"]) {
      assertAllowed(importing(path, target));
    }
    assertRejected("higher layer cli", importing(path, "cli/b.ts"));
    assertRejected("higher layer tests", importing(path, "tests/compat/b.ts"));
  }
});

Deno.test("layer check: a file outside all layers is rejected", () => {
  assertRejected("not in any layer", importing("library/a.ts", "lib/b.ts"));
  assertRejected("not in any layer", importing("lib/a.ts", "library/b.ts"));
});

Deno.test("layer check: only its wrapper imports a wrapped package", () => {
  assertAllowed(importing("services/console/web/ui/a.tsx", "react"), importing("cli/a.ts", "zod"));
  assertRejected("only services/console/web may", importing("cli/a.ts", "react"));
});

Deno.test("layer check: a pure layer reads no global clock, except in tests and comments", () => {
  const file = (path: string) => ({ path, text: "// Date.now()\nDate.now();\n", imports: [] });
  assertRejected("raft/a.ts:2: uses Date.now", file("raft/a.ts"));
  assertAllowed(file("raft/a_test.ts"), file("server/a.ts"));
});

Deno.test("layer check: product code must not call JSON.parse, except in its wrapper", () => {
  const file = (path: string) => ({ path, text: "// JSON.parse\nJSON.parse(a);\n", imports: [] });
  assertRejected("sdk/a.ts:2: uses JSON.parse", file("sdk/a.ts"));
  assertAllowed(file("sdk/a_test.ts"), file("tools/a.ts"), file("lib/text/plain_json.ts"));
});

Deno.test("layer check: the directory size limit exempts tests and catalogs", () => {
  const files = (directory: string, count: number, suffix = ".ts") =>
    Array.from({ length: count }, (_, i) => importing(`${directory}/${i}${suffix}`, "zod"));
  assertAllowed(...files("raft", DIRECTORY_FILES_MAX), ...files("raft", 5, "_test.ts"));
  assertAllowed(...files("broker/handlers", DIRECTORY_FILES_MAX + 1));
  assertRejected("raft: has 31 source files", ...files("raft", DIRECTORY_FILES_MAX + 1));
});

Deno.test("layer check: a cycle of type imports across directories is printed", () => {
  assertRejected(
    "broker/a/a.ts\n  -> broker/b/b.ts\n  -> broker/a/a.ts",
    importing("broker/a/a.ts", "broker/b/b.ts", true),
    importing("broker/b/b.ts", "broker/a/a.ts", true),
  );
});

Deno.test("layer check: the users of client/ import no protocol messages, except in tests", () => {
  const message = "protocol/messages/03_metadata.ts";
  for (const directory of ["cli", "services/proxy", "services/host", "connect", "sdk/queue"]) {
    for (const target of [message, "protocol/messages/mod.ts", "protocol/all_messages.ts"]) {
      assertRejected("through client/", importing(`${directory}/a.ts`, target));
      assertRejected("through client/", importing(`${directory}/a.ts`, target, true));
      assertAllowed(importing(`${directory}/a_test.ts`, target));
    }
    assertAllowed(importing(`${directory}/a.ts`, "protocol/errors.ts"));
  }
  assertAllowed(importing("client/a.ts", message), importing("server/a.ts", message));
});

Deno.test("layer check: protocol messages are not re-exported", () => {
  // The specifier is interpolated, so that the check does not read it as an import of this file.
  const source = `from ${JSON.stringify("../protocol/messages/03_metadata.ts")};\n`;
  const file = (text: string) => parseSourceFile("client/a.ts", text);
  const reExports = [
    `export * ${source}`,
    `export type {\n  A,\n} ${source}`,
    `import { A, type B } ${source}export type { B };`,
    `import { A as B } ${source}export { C, B as D };`,
    `import * as all ${source}export default all;`,
    `import { A } ${source}export const B = A;`,
  ];
  for (const text of reExports) assertRejected("re-exports protocol/messages", file(text));
  assertAllowed(file(`import { A } ${source}export { AB };\nexport const b = () => send(A);`));
});

Deno.test("layer check: the CLI does not import the console", () => {
  assertRejected(
    "cli must not import services/console",
    importing("cli/a.ts", "services/console/b.ts", true),
  );
});
