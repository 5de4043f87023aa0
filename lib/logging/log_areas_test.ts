import { assertEquals } from "../testing/assert.ts";
import { LogAreas } from "./log_areas.ts";
import { createLogOutput, type LogLevel, type RootLog } from "./log_output.ts";

function areas(withAreas: boolean) {
  const lines: string[] = [];
  const write = (line: string, level: LogLevel) => {
    const { logger = "", message } = JSON.parse(line);
    lines.push(`${level} ${logger} ${message}`);
  };
  const full = createLogOutput({ level: "info", format: "json", write });
  const { debug, info, warn, error } = full;
  const plain: RootLog = { debug, info, warn, error, level: "info" };
  const logs = new LogAreas(withAreas ? full : plain, ["network", "storage"]);
  const all = () => {
    lines.length = 0;
    for (const name of logs.names) {
      const log = logs.of(name);
      log.debug("d");
      log.warn("w");
    }
    return lines.slice();
  };
  return { logs, all };
}

Deno.test("LogAreas: lines name their area, and an area can override the root level", () => {
  const { logs, all } = areas(true);
  assertEquals(all(), ["warn network w", "warn storage w"]);
  logs.setLevel("network", "debug");
  assertEquals(all(), ["debug network d", "warn network w", "warn storage w"]);
  logs.setLevel(null, "error");
  assertEquals(
    all(),
    ["debug network d", "warn network w"],
    "an overridden level ignores the root level",
  );
  logs.resetLevel("network");
  assertEquals(all(), []);
  logs.setLevel(null, "info");
  assertEquals(all(), ["warn network w", "warn storage w"]);
});

Deno.test("LogAreas: an area can be made quieter even if the root logger has no areas", () => {
  const { logs, all } = areas(false);
  logs.setLevel("network", "error");
  assertEquals(all(), ["warn  w"]);
  assertEquals([logs.levelOf(null), logs.levelOf("network"), logs.levelOf("storage")], [
    ...["info", "error", "info"],
  ]);
});
