import { assertEquals } from "../lib/testing/assert.ts";
import plugin, { FILE_LINES_MAX, FUNCTION_LINES_MAX } from "./lint_plugin.ts";

function lint(source: string): string[] {
  return Deno.lint.runPlugin(plugin, "example.ts", source).map(({ message }) => message);
}

const statements = (count: number): string => "step();\n".repeat(count);

Deno.test("lint: functions, methods and arrow functions are limited in length", () => {
  const forms = [["function f() {", "}"], ["const f = () => {", "};"], ["class C { m() {", "} }"]];
  for (const [open, close] of forms) {
    assertEquals(lint(`${open}\n${statements(FUNCTION_LINES_MAX - 2)}${close}\n`), []);
    assertEquals(lint(`${open}\n${statements(FUNCTION_LINES_MAX - 1)}${close}\n`), [
      "Function has 71 lines (maximum: 70)",
    ]);
  }
});

Deno.test("lint: files are limited in length", () => {
  assertEquals(lint(statements(FILE_LINES_MAX)), []);
  assertEquals(lint(statements(FILE_LINES_MAX + 1)), ["File has 801 lines (maximum: 800)"]);
});
