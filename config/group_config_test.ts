import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs, ConfigSource } from "./broker_config.ts";
import {
  checkGroupConfigs,
  groupConfigKey,
  groupConfigSynonyms,
  groupConfigText,
  KAFKA_GROUP_CONFIGS,
} from "./group_config.ts";
import type { GroupConfigName } from "./group_configs.ts";
import { ConfigError } from "./parse.ts";

function brokerOf(configs: Record<string, string> = {}): BrokerConfig {
  return new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
}

const entries = (values: Record<string, string>) => new Map(Object.entries(values));

function check(values: Record<string, string>, broker = brokerOf()): void {
  checkGroupConfigs(entries(values), broker);
}

function assertInvalid(values: Record<string, string>, key: string, message: string): void {
  const error = assertThrows(() => check(values), ConfigError);
  assertEquals([error.key, error.message], [key, message]);
}

Deno.test("groupConfigText: precedence is group override, broker value, default", () => {
  const name = "consumer.session.timeout.ms";
  const broker = brokerOf({ "group.consumer.session.timeout.ms": "50000" });
  assertEquals(groupConfigText(name, entries({ [name]: " 46000 " }), broker), "46000");
  assertEquals(groupConfigText(name, new Map(), broker), "50000");
  assertEquals(groupConfigText(name, new Map(), brokerOf()), "45000");
  assertEquals(groupConfigText("share.auto.offset.reset", new Map(), broker), "latest");
});

Deno.test("groupConfigSynonyms: returns the broker's synonyms, or the default if there is no broker key", () => {
  const { STATIC_BROKER_CONFIG, DEFAULT_CONFIG } = ConfigSource;
  const brokerName = "group.consumer.session.timeout.ms";
  const broker = brokerOf({ [brokerName]: "50000" });
  assertEquals(groupConfigSynonyms("consumer.session.timeout.ms", broker), [
    { name: brokerName, value: "50000", source: STATIC_BROKER_CONFIG },
    { name: brokerName, value: "45000", source: DEFAULT_CONFIG },
  ]);
  assertEquals(groupConfigSynonyms("share.isolation.level", broker), [
    { name: "share.isolation.level", value: "read_uncommitted", source: DEFAULT_CONFIG },
  ]);
});

Deno.test("the group defaults are within the broker's bounds", () => {
  for (const [name, key] of Object.entries(KAFKA_GROUP_CONFIGS)) {
    if (typeof key.default === "string") check({ [name]: key.default });
  }
});

Deno.test("checkGroupConfigs: rejects unknown keys and values of the wrong type", () => {
  for (const name of ["no.such.key", "constructor", "group.consumer.session.timeout.ms"]) {
    assertEquals(groupConfigKey(name), undefined);
    assertInvalid({ [name]: "1" }, name, `Unknown group config name: ${name}`);
  }
  assertInvalid(
    { "consumer.session.timeout.ms": "soon" },
    "consumer.session.timeout.ms",
    "Invalid value soon for configuration consumer.session.timeout.ms: Not a number of type INT",
  );
});

Deno.test("checkGroupConfigs: enforces the broker's bounds for every bounded key", () => {
  const bounded: [name: string, min: string | null, max: string, low: string, high: string][] = [
    [
      "consumer.session.timeout.ms",
      "consumer.min.session",
      "consumer.max.session",
      "44999",
      "60001",
    ],
    [
      "consumer.heartbeat.interval.ms",
      "consumer.min.heartbeat",
      "consumer.max.heartbeat",
      "4999",
      "15001",
    ],
    ["consumer.assignment.interval.ms", null, "consumer.max.assignment", "", "15001"],
    ["share.session.timeout.ms", "share.min.session", "share.max.session", "44999", "60001"],
    ["share.heartbeat.interval.ms", "share.min.heartbeat", "share.max.heartbeat", "4999", "15001"],
    ["share.assignment.interval.ms", null, "share.max.assignment", "", "15001"],
    ["share.record.lock.duration.ms", "share.min.record", "share.max.record", "14999", "60001"],
    ["share.delivery.count.limit", null, "share.max.delivery", "", "11"],
    ["share.partition.max.record.locks", null, "share.max.partition", "", "4001"],
    ["streams.session.timeout.ms", "streams.min.session", "streams.max.session", "44999", "60001"],
    [
      "streams.heartbeat.interval.ms",
      "streams.min.heartbeat",
      "streams.max.heartbeat",
      "4999",
      "15001",
    ],
    ["streams.assignment.interval.ms", null, "streams.max.assignment", "", "15001"],
    ["streams.num.standby.replicas", null, "streams.max.standby", "", "3"],
  ];
  const assertBound = (name: string, value: string, bound: string) => {
    const error = assertThrows(() => check({ [name]: value }), ConfigError, `group.${bound}`);
    assertEquals(error.key, name);
  };
  for (const [name, min, max, low, high] of bounded) {
    if (min !== null) assertBound(name, low, min);
    assertBound(name, high, max);
  }
});

Deno.test("checkGroupConfigs: validates the task assignment configs of streams groups", () => {
  const cases = [
    ["streams.assignor.name", "sticky", "range"],
    ["streams.num.warmup.replicas", "20", "21"],
    ["streams.task.offset.interval.ms", "15000", "14999"],
    ["streams.rack.aware.assignment.tags", "a,b", "a, a"],
  ];
  for (const [name, valid, invalid] of cases) {
    check({ [name]: valid });
    assertThrows(() => check({ [name]: invalid }), ConfigError, name);
  }
});

Deno.test("checkGroupConfigs: uses the bounds configured on the broker", () => {
  const broker = brokerOf({
    "group.share.min.delivery.count.limit": "4",
    "group.share.max.partition.max.record.locks": "9000",
  });
  check({ "share.partition.max.record.locks": "9000" }, broker);
  assertThrows(
    () => check({ "share.delivery.count.limit": "3" }, broker),
    ConfigError,
    "share.delivery.count.limit must be in the range 4 to 10 inclusive. The limit is " +
      "group.share.min.delivery.count.limit",
  );
});

Deno.test("checkGroupConfigs: the session timeout must exceed the heartbeat interval", () => {
  for (const kind of ["consumer", "share", "streams"]) {
    const broker = brokerOf({ [`group.${kind}.min.session.timeout.ms`]: "1" });
    const values = {
      [`${kind}.session.timeout.ms`]: "6000",
      [`${kind}.heartbeat.interval.ms`]: "6000",
    };
    const message = `${kind}.session.timeout.ms must be greater than ${kind}.heartbeat.interval.ms`;
    assertThrows(() => check(values, broker), ConfigError, message);
    check({ ...values, [`${kind}.heartbeat.interval.ms`]: "5999" }, broker);
  }
});

Deno.test("groupConfigText: an override outside the broker's bounds is clamped", () => {
  const valueOf = (name: GroupConfigName, text: string) =>
    groupConfigText(name, entries({ [name]: text }), brokerOf());
  assertEquals(valueOf("share.record.lock.duration.ms", "1000"), "15000");
  assertEquals(valueOf("share.delivery.count.limit", "25"), "10");
  assertEquals(valueOf("consumer.session.timeout.ms", "90000"), "60000");
  assertEquals(valueOf("streams.num.standby.replicas", "5"), "2");
  assertEquals(valueOf("share.auto.offset.reset", "earliest"), "earliest");
});
