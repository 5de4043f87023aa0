/** Checks the consistency of the config declarations. `tools/kafka_spec/` compares them with Kafka's. */
import { assertEquals } from "../lib/testing/assert.ts";
import { BROKER_CONFIGS, type BrokerConfigName, KAFKA_BROKER_CONFIGS } from "./broker/mod.ts";
import { ONE_NODE_DEFAULTS } from "./broker/one_node_defaults.ts";
import type { ConfigKey, ConfigKeys } from "./define.ts";
import { KAFKA_GROUP_CONFIGS } from "./group_config.ts";
import { GROUP_CONFIGS } from "./group_configs.ts";
import { KAFKA_TOPIC_CONFIGS, TOPIC_CONFIGS, TOPIC_SYNONYMS } from "./topic/topic_configs.ts";

Deno.test("Takhin's broker defaults differ from Kafka's only in ONE_NODE_DEFAULTS", () => {
  const defaults = new Map<string, string>(Object.entries(ONE_NODE_DEFAULTS));
  for (const [name, key] of Object.entries<ConfigKey>(KAFKA_BROKER_CONFIGS)) {
    const expected: ConfigKey = { ...key, default: defaults.get(name) ?? key.default };
    assertEquals(BROKER_CONFIGS[name as BrokerConfigName], expected, name);
  }
});

Deno.test("topic and group configs that Kafka lacks are hidden unless they are set", () => {
  const kafka = { ...KAFKA_TOPIC_CONFIGS, ...KAFKA_GROUP_CONFIGS };
  for (const [name, key] of Object.entries<ConfigKey>({ ...TOPIC_CONFIGS, ...GROUP_CONFIGS })) {
    if (!(name in kafka)) assertEquals(key.internal, true, name);
  }
});

// Spreading the files into one table would hide a key that two of them declare.
Deno.test("no broker key is declared in two files", async () => {
  const names: string[] = [];
  for await (const file of Deno.readDir(new URL("./broker/", import.meta.url))) {
    if (file.name === "mod.ts" || file.name === "one_node_defaults.ts") continue;
    const exported: Record<string, ConfigKeys | string> = await import(`./broker/${file.name}`);
    const tables = Object.values(exported).filter((each) => typeof each !== "string");
    names.push(...tables.flatMap((keys) => Object.keys(keys)));
  }
  const expected = Object.keys(BROKER_CONFIGS);
  assertEquals(names.sort(), expected.sort());
});

Deno.test("each topic config's default matches that of its broker synonyms", () => {
  for (const [name, synonyms] of Object.entries(TOPIC_SYNONYMS)) {
    const set = synonyms.find((synonym) => BROKER_CONFIGS[synonym.name].default !== null)!;
    const value = BROKER_CONFIGS[set.name].default;
    const expected = set.factor === 1 ? value : String(Number(value) * set.factor);
    assertEquals(TOPIC_CONFIGS[name as keyof typeof TOPIC_SYNONYMS].default, expected, name);
  }
});

/** Runs the key's custom check. Returns undefined if it has none. */
function check(keys: ConfigKeys, name: string, value: string) {
  return keys[name].check?.(value);
}

Deno.test("each entry of the quorum voters and bootstrap servers is validated", () => {
  const voters = "controller.quorum.voters";
  for (const good of ["", "1@localhost:9093", "1@a.b:1, 2@[::1]:9093"]) {
    assertEquals(check(BROKER_CONFIGS, voters, good), null, good);
  }
  for (const bad of ["localhost:9093", "a@localhost:9093", "1@localhost"]) {
    assertEquals(typeof check(BROKER_CONFIGS, voters, bad), "string", bad);
  }
  const servers = "controller.quorum.bootstrap.servers";
  assertEquals(check(BROKER_CONFIGS, servers, "localhost:9093,[::1]:9094"), null);
  assertEquals(typeof check(BROKER_CONFIGS, servers, "localhost"), "string");
});

Deno.test("throttled replicas must be partition:broker pairs or *", () => {
  const name = "leader.replication.throttled.replicas";
  for (const good of ["", "*", "0:1", "0:1, 12:3"]) {
    assertEquals(check(TOPIC_CONFIGS, name, good), null, good);
  }
  for (const bad of ["0", "0:1:2", "a:b", "*,0:1"]) {
    assertEquals(typeof check(TOPIC_CONFIGS, name, bad), "string", bad);
  }
});

Deno.test("share.auto.offset.reset accepts the durations that Java parses", () => {
  const name = "share.auto.offset.reset";
  const validDurations = ["PT1H30M", "P2D", "P1DT0.5S", "pt1m", "PT0S", "P1DT-1H", "-PT-1S"];
  for (
    const good of [
      "latest",
      "earliest",
      ...validDurations.map((text) => `by_duration:${text}`),
    ]
  ) {
    assertEquals(check(GROUP_CONFIGS, name, good), null, good);
  }
  const invalidValues = ["", "P", "PT", "1H", "P1Y", "-PT1S", "P1DT"].map((text) =>
    `by_duration:${text}`
  );
  for (const bad of ["none", "LATEST", "by_duration", ...invalidValues]) {
    assertEquals(typeof check(GROUP_CONFIGS, name, bad), "string", bad);
  }
});
