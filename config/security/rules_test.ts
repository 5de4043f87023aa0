import { assertEquals } from "../../lib/testing/assert.ts";
import { BROKER_CONFIGS } from "../broker/mod.ts";
import type { ConfigKey } from "../define.ts";
import { TOPIC_CONFIGS } from "../topic/topic_configs.ts";

Deno.test("every unused key is declared as harmless or as security relevant", () => {
  const keys: [string, ConfigKey][] = [
    ...Object.entries(BROKER_CONFIGS),
    ...Object.entries(TOPIC_CONFIGS),
  ];
  const unclassified = keys
    .filter(([, key]) => key.unused !== undefined && key.ifIgnored === undefined);
  assertEquals(unclassified.map(([name]) => name), []);
});
