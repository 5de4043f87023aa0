import { assertEquals } from "../../lib/testing/assert.ts";
import { environmentName, suggestion } from "./keys.ts";

Deno.test("config keys: every key has a variable of its own", () => {
  assertEquals(environmentName("log.dirs"), "TAKHIN_LOG_DIRS");
  assertEquals(environmentName("takhin.log.level"), "TAKHIN_LOG_LEVEL");
});

Deno.test("config keys: what is nearly a key is answered with it", () => {
  const meant: Record<string, string> = {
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
  for (const [key, near] of Object.entries(meant)) {
    assertEquals(suggestion(key), `; did you mean ${near}?`, key);
  }
  for (const strange of ["x", "zookeeper.connect", "constructor", ""]) {
    assertEquals(suggestion(strange), "", strange);
  }
});
