import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BROKER_CONFIGS } from "./broker/mod.ts";
import type { ConfigKeys } from "./define.ts";
import { GROUP_CONFIGS } from "./group_configs.ts";
import { ConfigError } from "./parse.ts";
import { TOPIC_CONFIGS } from "./topic/topic_configs.ts";
import { configUnit, toConfigValue } from "./units.ts";

Deno.test("toConfigValue() converts to the unit of the key, and keeps plain values", () => {
  const cases = [
    ["retention.ms", "3d", "259200000"],
    ["retention.ms", "Forever", "-1"],
    ["retention.ms", " -1 ", "-1"],
    ["flush.ms", "9223372036854775807", "9223372036854775807"],
    ["log.retention.hours", "3 d", "72"],
    ["offsets.retention.minutes", "12 h", "720"],
    ["quota.window.size.seconds", "1.5min", "90"],
    ["listener.name.ssl.connections.max.reauth.ms", "1h", "3600000"],
    ["retention.bytes", "1.5GB", "1500000000"],
    ["segment.bytes", "512MiB", "536870912"],
    ["producer_byte_rate", "10 MB/s", "10000000"],
    ["log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", "1.7976931348623157E308"],
    ["group.max.size", "3d", "3d"],
    ["ssl.key.password", " 1h ", " 1h "],
  ];
  assertEquals(cases.map(([name, text]) => [name, text, toConfigValue(name, text)]), cases);
});

Deno.test("toConfigValue() rejects the wrong kind of unit, and never rounds a duration", () => {
  for (
    const [name, text, message] of [
      ["retention.ms", "1GB", "a number of milliseconds, or a duration"],
      ["retention.bytes", "3d", "a number of bytes, or a size"],
      ["retention.bytes", "1MB/s", "a number of bytes, or a size"],
      ["local.retention.ms", "forever", "a number of milliseconds"],
      ["log.retention.hours", "90min", "a whole number of hours"],
    ]
  ) assertThrows(() => toConfigValue(name, text), ConfigError, message);
});

Deno.test("configUnit() agrees with the type and description of every declared key", () => {
  const keys: ConfigKeys = { ...BROKER_CONFIGS, ...TOPIC_CONFIGS, ...GROUP_CONFIGS };
  const mismatches = Object.entries(keys).filter(([name, { type, doc }]) => {
    if (!["short", "int", "long", "double"].includes(type)) return configUnit(name) !== null;
    const unit = /\bin (milliseconds|seconds|minutes|hours|bytes( per second)?)\b/.exec(doc)?.[1];
    return unit !== undefined && unit !== configUnit(name);
  });
  assertEquals(mismatches.map(([name]) => name), []);
});
