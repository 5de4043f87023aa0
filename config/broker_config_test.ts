import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import {
  BrokerConfig,
  brokerConfigKey,
  checkBrokerConfigs,
  ConfigSource,
  type ConfigSynonym,
} from "./broker_config.ts";
import { BROKER_CONFIGS, type BrokerConfigName } from "./broker/mod.ts";
import { REQUIRED } from "./define.ts";
import { canonicalValue, ConfigError } from "./parse.ts";

const {
  DYNAMIC_BROKER_CONFIG: PER_BROKER,
  DYNAMIC_DEFAULT_BROKER_CONFIG: CLUSTER_WIDE,
  STATIC_BROKER_CONFIG: STATIC,
  DEFAULT_CONFIG: DEFAULT,
} = ConfigSource;

function configOf(configs: Record<string, string> = {}): BrokerConfig {
  return new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
}

const entries = (values: Record<string, string>) => new Map(Object.entries(values));

/** Converts synonyms to `[source, name, value]` tuples. */
const tuples = (synonyms: ConfigSynonym[]) =>
  synonyms.map(({ source, name, value }) => [source, name, value]);

Deno.test("every broker default is valid and canonical", () => {
  const { "controller.listener.names": _, ...others } = BROKER_CONFIGS;
  for (const [name, key] of Object.entries(others)) {
    if (typeof key.default !== "string") continue;
    assertEquals(canonicalValue(name, key, key.default), key.default, name);
  }
});

Deno.test("BrokerConfig: internal topics default to one replica on a single node, and to three in a cluster", () => {
  const factors = (voters: string) => {
    const config = configOf({ "controller.quorum.voters": voters });
    return [
      config.number("offsets.topic.replication.factor"),
      config.number("transaction.state.log.min.isr"),
      tuples(config.synonyms("transaction.state.log.replication.factor")),
    ];
  };
  const name = "transaction.state.log.replication.factor";
  assertEquals(factors("1@a:1"), [1, 1, [[DEFAULT, name, "1"]]]);
  assertEquals(factors("1@a:1,2@b:1,3@c:1"), [3, 2, [[DEFAULT, name, "3"]]]);
});

Deno.test("no broker key is required, so a node can start without configuration", () => {
  const required = Object.entries(BROKER_CONFIGS)
    .filter(([, key]) => key.default === REQUIRED)
    .map(([name]) => name);
  assertEquals(required, []);
});

Deno.test("BrokerConfig: precedence is per-broker, cluster-wide, static, default", () => {
  const name = "log.retention.bytes";
  const config = configOf({ [name]: "300" });
  assertEquals(configOf().number(name), -1);
  assertEquals(config.number(name), 300);
  config.setDynamic(entries({ [name]: "200" }), new Map());
  assertEquals(config.number(name), 200);
  config.setDynamic(entries({ [name]: "200" }), entries({ [name]: "100" }));
  assertEquals(config.number(name), 100);
  config.setDynamic(new Map(), new Map());
  assertEquals(config.number(name), 300);
});

Deno.test("BrokerConfig: getters parse values by type", () => {
  const config = configOf({
    "listeners": "A://:1, B://:2",
    "auto.create.topics.enable": "FALSE",
    "broker.rack": "r1",
  });
  assertEquals(config.list("listeners"), ["A://:1", "B://:2"]);
  assertEquals(config.boolean("auto.create.topics.enable"), false);
  assertEquals(config.string("broker.rack"), "r1");
  assertEquals(config.number("log.flush.interval.messages"), Infinity);
});

// The compiler checks this test: an unused `@ts-expect-error` is a compile error.
Deno.test("BrokerConfig: reading a key as the wrong type does not compile", () => {
  const config = configOf();
  // @ts-expect-error: a list
  assertEquals(config.number("listeners"), NaN);
  // @ts-expect-error: a number
  assertEquals(config.boolean("num.partitions"), false);
  // @ts-expect-error: a boolean
  assertEquals(config.list("delete.topic.enable"), ["true"]);
  // @ts-expect-error: a number
  assertEquals(config.text("num.partitions"), "1");
  // @ts-expect-error: unknown key
  assertThrows(() => config.string("num.partition"), TypeError);
});

Deno.test("BrokerConfig: an unset key reads as null, an empty string, NaN or an empty list", () => {
  const config = configOf();
  assertEquals(config.canonicalText("advertised.listeners"), null);
  assertEquals(config.string("broker.rack"), "");
  assertEquals(config.number("log.roll.ms"), NaN);
  assertEquals(config.list("log.dirs"), []);
});

Deno.test("BrokerConfig: listeners are notified of dynamic changes", () => {
  const config = configOf();
  const seen: number[] = [];
  config.onChange(() => seen.push(config.number("message.max.bytes")));
  config.setDynamic(entries({ "message.max.bytes": "5" }), new Map());
  config.setDynamic(new Map(), new Map());
  assertEquals(seen, [5, 1_048_588]);
});

Deno.test("brokerConfigKey: a listener-prefixed key resolves to its base key", () => {
  const bases: [string, BrokerConfigName][] = [
    ["listener.name.internal.max.connections", "max.connections"],
    ["listener.name.internal.ssl.keystore.location", "ssl.keystore.location"],
    ["listener.name.internal.ssl.key.password", "ssl.key.password"],
    ["listener.name.internal.plain.sasl.jaas.config", "sasl.jaas.config"],
    ["listener.name.internal.scram-sha-256.sasl.jaas.config", "sasl.jaas.config"],
  ];
  for (const [name, base] of bases) assertEquals(brokerConfigKey(name), BROKER_CONFIGS[base], name);
  assertEquals(brokerConfigKey("listener.name.internal"), undefined);
  assertEquals(brokerConfigKey("listener.name.internal.no.such.key"), undefined);
});

Deno.test("brokerConfigKey: Object.prototype properties are not config keys", () => {
  for (const name of ["constructor", "toString", "__proto__", "listener.name.a.valueOf"]) {
    assertEquals(brokerConfigKey(name), undefined, name);
    assertEquals(configOf().value(name), null, name);
    const error = assertThrows(() => checkBrokerConfigs([[name, "1"]]), ConfigError);
    assertEquals(error.message, `Unknown configuration ${name}`);
  }
});

Deno.test("BrokerConfig: values are validated and stored verbatim, and effective values are canonical", () => {
  const prefixed = "listener.name.internal.max.connections";
  const configs = { "num.partitions": " 03 ", [prefixed]: "+5" };
  const config = configOf(configs);
  assertEquals([...config.staticConfigs], Object.entries(configs));
  assertEquals([config.canonicalText("num.partitions"), config.value(prefixed)], ["3", "5"]);
  assertEquals(tuples(config.synonyms("num.partitions"))[0], [STATIC, "num.partitions", " 03 "]);
  config.setDynamic(entries({ "log.cleanup.policy": "compact, compact" }), new Map());
  assertEquals(config.list("log.cleanup.policy"), ["compact"]);
  assertEquals(tuples(config.synonyms("log.cleanup.policy")), [
    [CLUSTER_WIDE, "log.cleanup.policy", "compact, compact"],
    [DEFAULT, "log.cleanup.policy", "delete"],
  ]);
  config.setDynamic(entries({ "log.cleanup.policy": "delete" }), new Map());
  assertEquals(config.list("log.cleanup.policy"), ["delete"]);
  const error = assertThrows(() => checkBrokerConfigs([["num.partitions", "0"]]), ConfigError);
  assertEquals(error.key, "num.partitions");
  assertEquals(
    error.message,
    "Invalid value 0 for configuration num.partitions: Value must be at least 1",
  );
});

Deno.test("checkBrokerConfigs: cluster.id must be a Kafka UUID", () => {
  const good = "SBPLDKBhRv-bnLLGkySCcg";
  assertEquals(checkBrokerConfigs([["cluster.id", good]]).get("cluster.id"), good);
  for (const bad of ["", "my-cluster", `${good}=`]) {
    const check = () => checkBrokerConfigs([["cluster.id", bad]]);
    assertThrows(check, ConfigError, "kafka-storage random-uuid");
  }
});

Deno.test("BrokerConfig: value() accepts prefixed and unknown keys", () => {
  const prefixed = "listener.name.internal.max.connections";
  const config = configOf({ [prefixed]: "5" });
  config.setDynamic(entries({ "some.plugin": "a" }), entries({ "some.plugin": "b" }));
  assertEquals(config.value(prefixed), "5");
  assertEquals(config.value("some.plugin"), "b");
  assertEquals(config.value("another.plugin"), null);
  assertEquals(config.value("num.partitions"), "1");
  assertEquals([...new Set(config.setKeys)], [prefixed, "some.plugin"]);
  assertEquals([...config.dynamicDefaults], [["some.plugin", "a"]]);
});

Deno.test("BrokerConfig: synonyms are in order of precedence, each with its source", () => {
  const name = "message.max.bytes";
  const config = configOf({ [name]: "3" });
  config.setDynamic(entries({ [name]: "2" }), entries({ [name]: "1" }));
  assertEquals(tuples(config.synonyms(name)), [
    [PER_BROKER, name, "1"],
    [CLUSTER_WIDE, name, "2"],
    [STATIC, name, "3"],
    [DEFAULT, name, "1048588"],
  ]);
  assertEquals(tuples(configOf().synonyms("num.partitions")), [[DEFAULT, "num.partitions", "1"]]);
  assertEquals(configOf().synonyms("log.roll.ms"), []);
  assertEquals(configOf().synonyms("no.such.key"), []);
});

Deno.test("BrokerConfig: keys that differ only in unit are synonyms, most precise first", () => {
  const config = configOf({
    "log.retention.ms": "1",
    "log.retention.minutes": "2",
    "log.retention.hours": "3",
    "log.roll.hours": "4",
  });
  assertEquals(tuples(config.synonyms("log.retention.ms")), [
    [STATIC, "log.retention.ms", "1"],
    [STATIC, "log.retention.minutes", "2"],
    [STATIC, "log.retention.hours", "3"],
    [DEFAULT, "log.retention.hours", "168"],
  ]);
  assertEquals(tuples(config.synonyms("log.roll.hours")), [
    [STATIC, "log.roll.hours", "4"],
    [DEFAULT, "log.roll.hours", "168"],
  ]);
});

// Entries before the key's own first value override a different key, so they are omitted.
Deno.test("BrokerConfig: synonyms start with the requested key", () => {
  const config = configOf({ "log.retention.ms": "1", "log.retention.hours": "3" });
  assertEquals(tuples(config.synonyms("log.retention.hours")), [
    [STATIC, "log.retention.hours", "3"],
    [DEFAULT, "log.retention.hours", "168"],
  ]);
  config.setDynamic(new Map(), entries({ "log.retention.ms": "0" }));
  assertEquals(config.synonyms("log.retention.hours").length, 2);
});

Deno.test("BrokerConfig: log.flush.interval.ms falls back to log.flush.scheduler.interval.ms", () => {
  const scheduler = "log.flush.scheduler.interval.ms";
  const config = configOf({ "log.flush.interval.ms": "7" });
  assertEquals(tuples(config.synonyms("log.flush.interval.ms")), [
    [STATIC, "log.flush.interval.ms", "7"],
    [DEFAULT, scheduler, "9223372036854775807"],
  ]);
  assertEquals(tuples(config.synonyms(scheduler)), [
    [DEFAULT, scheduler, "9223372036854775807"],
  ]);
});

Deno.test("BrokerConfig: a dynamic value overrides its static synonyms", () => {
  const scheduler = "log.flush.scheduler.interval.ms";
  const configs = { "log.retention.hours": "3", "log.retention.minutes": "2", [scheduler]: "9" };
  const config = configOf(configs);
  const effectiveValues = () => [
    config.canonicalText("log.retention.minutes"),
    config.canonicalText("log.retention.hours"),
    config.canonicalText(scheduler),
  ];
  assertEquals(effectiveValues(), ["2", "3", "9"]);
  config.setDynamic(entries({ "log.retention.ms": "1" }), new Map());
  assertEquals(effectiveValues(), [null, "168", "9"]);
  config.setDynamic(new Map(), entries({ "log.flush.interval.ms": "1" }));
  assertEquals(effectiveValues(), ["2", "3", "9223372036854775807"]);
  config.setDynamic(new Map(), new Map());
  assertEquals(effectiveValues(), ["2", "3", "9"]);
});

Deno.test("BrokerConfig: a listener-prefixed key has its base key as a synonym", () => {
  const prefixed = "listener.name.internal.max.connections";
  const config = configOf({ [prefixed]: "5", "max.connections": "9" });
  assertEquals(tuples(config.synonyms(prefixed)), [
    [STATIC, prefixed, "5"],
    [STATIC, "max.connections", "9"],
    [DEFAULT, "max.connections", "2147483647"],
  ]);
});

Deno.test("BrokerConfig: synonyms never reveal passwords", () => {
  const config = configOf({
    "ssl.key.password": "secret",
    "listener.name.internal.ssl.key.password": "secret",
  });
  for (const name of ["ssl.key.password", "listener.name.internal.ssl.key.password"]) {
    const synonyms = config.synonyms(name);
    assertEquals(synonyms.length > 0, true);
    assertEquals(synonyms.filter(({ value }) => value !== null), []);
  }
});
