import { BrokerConfig } from "../config/broker_config.ts";
import { assertEquals } from "../lib/testing/assert.ts";
import { warnIfMinIsrOverridden } from "./dynamic_configs.ts";
import { LogRecorder } from "../lib/testing/log_recorder.ts";

Deno.test("warnIfMinIsrOverridden() warns only if the file has a different value", () => {
  const warnings = (inFile: string | null, stored: string) => {
    const key = "min.insync.replicas";
    const config = new BrokerConfig(new Map(inFile === null ? [] : [[key, inFile]]));
    config.setDynamic(new Map([[key, stored]]), new Map());
    const logger = new LogRecorder();
    warnIfMinIsrOverridden(config, logger);
    return logger.lines.map(({ level, fields }) => [level, fields.configured, fields.effective]);
  };
  assertEquals(warnings("2", "1"), [["warn", 2, 1]]);
  assertEquals(warnings("2", "2"), []);
  assertEquals(warnings(null, "2"), []);
});
