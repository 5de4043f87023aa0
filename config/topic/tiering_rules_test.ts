import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BrokerConfig } from "../broker_config.ts";
import { ConfigError } from "../parse.ts";
import { checkTopicConfigs, TopicConfig } from "./topic_config.ts";

type Configs = Record<string, string>;

const ENABLED = { "remote.log.storage.system.enable": "true" };
const TIERED = { "remote.storage.enable": "true" };

const mapOf = (values: Configs) => new Map(Object.entries(values));

function check(after: Configs, before: Configs = {}, broker: Configs = ENABLED): void {
  checkTopicConfigs(mapOf(after), mapOf(before), new BrokerConfig(mapOf(broker)));
}

Deno.test("tiering a topic without an object store is rejected with the key to set", () => {
  assertThrows(() => check(TIERED, {}, {}), ConfigError, "remote.log.storage.system.enable=true");
  const controller = {
    ...ENABLED,
    "process.roles": "controller",
    "controller.listener.names": "CONTROLLER",
  };
  assertThrows(() => check(TIERED, {}, controller), ConfigError, "takhin.remote.url");
  check(TIERED, {}, { ...controller, "takhin.remote.url": "s3://bucket" });
});

for (const key of ["retention.ms", "retention.bytes"]) {
  const limits = (local: string, total: string) => ({ [`local.${key}`]: local, [key]: total });

  Deno.test(`local.${key} of a tiered topic must not exceed a finite ${key}`, () => {
    for (const [local, total] of [["10", "10"], ["-2", "0"], ["-1", "-1"], ["11", "-1"]]) {
      check({ ...TIERED, ...limits(local, total) });
    }
    assertThrows(
      () => check({ ...TIERED, ...limits("11", "10") }),
      ConfigError,
      "not be more than",
    );
    assertThrows(() => check({ ...TIERED, ...limits("-1", "10") }), ConfigError, "not be -1");
    check(limits("11", "10"));
    const broker = { ...ENABLED, [`log.local.${key}`]: "11" };
    assertThrows(() => check({ ...TIERED, [key]: "10" }, {}, broker), ConfigError, `local.${key}`);
  });

  Deno.test(`the copy lag of a tiered topic must not exceed the effective local.${key}`, () => {
    const lag = key.replace("retention", "remote.copy.lag");
    for (const limit of [limits("10", "20"), limits("-2", "10")]) {
      for (const value of ["-1", "0", "10"]) check({ ...TIERED, ...limit, [lag]: value });
      assertThrows(() => check({ ...TIERED, ...limit, [lag]: "11" }), ConfigError, "value: 10");
    }
    check({ ...TIERED, ...limits("-2", "-1"), [lag]: "11" });
  });

  Deno.test(`remote.log.copy.disable requires local.${key} to equal ${key}`, () => {
    const stopped = { ...TIERED, "remote.log.copy.disable": "true" };
    for (const local of ["-2", "10"]) check({ ...stopped, ...limits(local, "10") });
    assertThrows(() => check({ ...stopped, ...limits("9", "10") }), ConfigError, "identical");
  });
}

Deno.test("disabling tiering requires remote.log.delete.on.disable=true", () => {
  for (const before of [TIERED, { "remote.storage.enable": "TRUE" }]) {
    assertThrows(() => check({}, before), ConfigError, "remote.log.delete.on.disable=true");
    check({ "remote.log.delete.on.disable": "true" }, before, {});
  }
});

Deno.test("a compacted topic can be tiered, but a tiered topic cannot become compacted", () => {
  for (const policy of ["compact", "compact,delete"]) {
    const compacted = { ...TIERED, "cleanup.policy": policy };
    check(compacted);
    check(compacted, { ...TIERED, "cleanup.policy": "compact" });
    check(TIERED, compacted);
    assertThrows(() => check(compacted, TIERED), ConfigError, "Cannot add compact");
    check({ "cleanup.policy": policy, "remote.log.delete.on.disable": "true" }, TIERED);
  }
});

Deno.test("a topic inherits takhin.remote.lag.ms from the broker", () => {
  const broker = new BrokerConfig(mapOf({ "takhin.remote.lag.ms": "5" }));
  assertEquals(new TopicConfig(mapOf({}), broker).number("takhin.remote.lag.ms"), 5);
});
