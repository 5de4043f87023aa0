import { ConfigError } from "../../config/parse.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { warnIfChanged } from "./reload.ts";
import type { RawConfig } from "./sources.ts";

function rawConfig(values: Record<string, string>): RawConfig {
  const origin = { source: "file", name: "node.yaml" } as const;
  return new Map(Object.entries(values).map(([key, value]) => [key, { value, origin }]));
}

Deno.test("warnIfChanged() logs the changed keys without values, or why the file is invalid", () => {
  const running = rawConfig({ same: "1", changed: "1", removed: "1" });
  const warnings = (reread: () => RawConfig): unknown[] => {
    const logged: unknown[] = [];
    warnIfChanged(running, reread, { warn: (_, fields) => void logged.push(fields) });
    return logged;
  };
  assertEquals(warnings(() => running), []);
  assertEquals(warnings(() => rawConfig({ same: "1", changed: "2", added: "1" })), [
    { keys: ["changed", "removed", "added"] },
  ]);
  const invalid = () => {
    throw new ConfigError("a", "a: invalid");
  };
  assertEquals(warnings(invalid), [{ reason: "a: invalid" }]);
});
