import { assertEquals } from "../../lib/testing/assert.ts";
import { environmentName, suggestion } from "./keys.ts";

Deno.test("config keys: environmentName() maps a key to its TAKHIN_ variable", () => {
  assertEquals(environmentName("log.dirs"), "TAKHIN_LOG_DIRS");
  assertEquals(environmentName("takhin.log.level"), "TAKHIN_LOG_LEVEL");
});

Deno.test("config keys: suggestion() proposes the closest key", () => {
  const cases: Record<string, string> = {
    "NUM.PARTITIONS": "num.partitions",
    "num_partitions": "num.partitions",
    "Num-Partitions": "num.partitions",
    "num.partition": "num.partitions",
    "num.partitoins": "num.partitions",
    "LOG_DIRZ": "log.dir",
    "advertised.listener": "advertised.listeners",
    "retention.ms": "log.retention.ms",
    "cleanup.policy": "log.cleanup.policy",
  };
  for (const [key, closest] of Object.entries(cases)) {
    assertEquals(suggestion(key), `; did you mean ${closest}?`, key);
  }
  for (const unrelated of ["x", "zookeeper.connect", "constructor", ""]) {
    assertEquals(suggestion(unrelated), "", unrelated);
  }
});
