import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs, ConfigSource } from "../broker_config.ts";
import { ConfigError } from "../parse.ts";
import {
  checkTopicConfigs,
  defaultTopicValue,
  TOPIC_CONFIG_NAMES,
  TopicConfig,
  topicConfigKey,
  topicConfigSynonyms,
} from "./topic_config.ts";

function brokerOf(configs: Record<string, string> = {}): BrokerConfig {
  return new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
}

const entries = (values: Record<string, string>) => new Map(Object.entries(values));

function check(values: Record<string, string>, existing: Record<string, string> = {}): void {
  checkTopicConfigs(entries(values), entries(existing), brokerOf());
}

Deno.test("TopicConfig: a topic override takes precedence over the broker default", () => {
  const broker = brokerOf({ "log.cleanup.policy": "compact" });
  const overridden = new TopicConfig(entries({ "cleanup.policy": "delete, compact" }), broker);
  assertEquals(overridden.list("cleanup.policy"), ["delete", "compact"]);
  const inherited = new TopicConfig(new Map(), broker);
  assertEquals(inherited.list("cleanup.policy"), ["compact"]);
  assertEquals(inherited.canonicalText("internal.segment.bytes"), null);
  assertEquals(inherited.number("internal.segment.bytes"), NaN);
  assertEquals(inherited.number("flush.messages"), Infinity);
  assertEquals(inherited.boolean("preallocate"), false);
});

Deno.test("TopicConfig: follows dynamic changes to the broker default", () => {
  const broker = brokerOf({ "message.max.bytes": "2000" });
  const topic = new TopicConfig(new Map(), broker);
  broker.setDynamic(entries({ "message.max.bytes": "3000" }), new Map());
  assertEquals(topic.number("max.message.bytes"), 3000);
});

Deno.test("defaultTopicValue: uses the most precise broker key that is set, converted to milliseconds", () => {
  const text = (configs: Record<string, string>) =>
    defaultTopicValue("retention.ms", brokerOf(configs));
  const hours = { "log.retention.hours": "2" };
  assertEquals(text({}), "604800000");
  assertEquals(text(hours), "7200000");
  assertEquals(text({ ...hours, "log.retention.minutes": "3" }), "180000");
  assertEquals(text({ ...hours, "log.retention.minutes": "3", "log.retention.ms": "-1" }), "-1");
  assertEquals(defaultTopicValue("segment.ms", brokerOf({ "log.roll.hours": "1" })), "3600000");
});

Deno.test("defaultTopicValue: negative retention in any unit means unlimited", () => {
  for (const unit of ["ms", "minutes", "hours"]) {
    for (const value of ["-1", "-5"]) {
      const broker = brokerOf({ [`log.retention.${unit}`]: value });
      assertEquals(defaultTopicValue("retention.ms", broker), "-1", `${value} ${unit}`);
    }
  }
  const minutes = { "log.retention.hours": "-1", "log.retention.minutes": "5" };
  assertEquals(defaultTopicValue("retention.ms", brokerOf(minutes)), "300000");
  const longest = brokerOf({ "log.retention.hours": "2147483647", "log.roll.hours": "2147483647" });
  assertEquals(defaultTopicValue("retention.ms", longest), "7730941129200000");
  assertEquals(defaultTopicValue("segment.ms", longest), "7730941129200000");
});

Deno.test("defaultTopicValue: a key without a broker synonym uses its declared default", () => {
  assertEquals(defaultTopicValue("remote.storage.enable", brokerOf()), "false");
  assertEquals(defaultTopicValue("internal.segment.bytes", brokerOf()), null);
});

Deno.test("the default of every topic config is valid", () => {
  const defaults = TOPIC_CONFIG_NAMES.flatMap((name) => {
    const value = defaultTopicValue(name, brokerOf());
    return value === null ? [] : [[name, value] as const];
  });
  assertEquals(defaults.length, TOPIC_CONFIG_NAMES.length - 1);
  check(Object.fromEntries(defaults));
});

Deno.test("topicConfigSynonyms: returns the synonyms of the first broker key", () => {
  const broker = brokerOf({ "log.retention.hours": "2" });
  assertEquals(topicConfigSynonyms("retention.ms", broker), broker.synonyms("log.retention.ms"));
  assertEquals(topicConfigSynonyms("max.message.bytes", broker), [
    { name: "message.max.bytes", value: "1048588", source: ConfigSource.DEFAULT_CONFIG },
  ]);
  assertEquals(topicConfigSynonyms("remote.storage.enable", broker), []);
});

Deno.test("checkTopicConfigs: rejects unknown keys and invalid values, and names the key and the fix", () => {
  for (const name of ["no.such.key", "constructor", "log.retention.ms", "message.format.version"]) {
    assertEquals(topicConfigKey(name), undefined);
    const error = assertThrows(() => check({ [name]: "1" }), ConfigError);
    assertEquals([error.key, error.message], [name, `Unknown topic config name: ${name}`]);
  }
  const bad: Record<string, [value: string, remedy: string]> = {
    "retention.ms": ["-2", "Value must be at least -1"],
    "cleanup.policy": ["shrink", "Each value must be one of: compact, delete"],
    "compression.type": ["brotli", "String must be one of: uncompressed, zstd, lz4"],
    "compression.gzip.level": ["0", "Value must be at least 1"],
    "message.timestamp.type": ["logappendtime", "String must be one of: CreateTime, LogAppendTime"],
    "min.insync.replicas": ["0", "Value must be at least 1"],
    "segment.bytes": ["1048575", "Value must be at least 1048576"],
    "min.cleanable.dirty.ratio": ["1.5", "Value must be no more than 1"],
    "unclean.leader.election.enable": ["maybe", "Expected value to be either true or false"],
    "follower.replication.throttled.replicas": ["0", '"*" or a list of {partition}:{broker}'],
  };
  for (const [name, [value, remedy]] of Object.entries(bad)) {
    assertEquals(assertThrows(() => check({ [name]: value }), ConfigError, remedy).key, name);
  }
});

Deno.test("checkTopicConfigs: rejects a min.compaction.lag.ms above max.compaction.lag.ms", () => {
  const message = "min.compaction.lag.ms must not be larger than max.compaction.lag.ms";
  const values = { "min.compaction.lag.ms": "10", "max.compaction.lag.ms": "9" };
  assertThrows(() => check(values), ConfigError, message);
  check({ ...values, "max.compaction.lag.ms": "10" });
  const broker = brokerOf({ "log.cleaner.max.compaction.lag.ms": "5" });
  const check6 = () =>
    checkTopicConfigs(entries({ "min.compaction.lag.ms": "6" }), new Map(), broker);
  assertThrows(check6, ConfigError, message);
});
