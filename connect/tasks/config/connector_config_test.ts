import { assertEquals } from "../../../lib/testing/assert.ts";
import type { RawConfig } from "../../config/config_def.ts";
import { checkConnectorConfig } from "./connector_config.ts";

function problems(type: "source" | "sink", config: RawConfig) {
  return checkConnectorConfig(type, { "name": "n", "connector.class": "c", ...config });
}

const invalidKeys = (type: "source" | "sink", config: RawConfig) =>
  problems(type, config).map(({ key }) => key);

Deno.test("connector config: a sink needs either topics or topics.regex, without its dead-letter topic", () => {
  const deadLetters = { "errors.deadletterqueue.topic.name": "dead" };
  assertEquals(invalidKeys("sink", { topics: "a, b", ...deadLetters }), []);
  assertEquals(invalidKeys("sink", { "topics.regex": "dea", ...deadLetters }), []);
  assertEquals(invalidKeys("sink", {}), ["topics", "topics.regex"]);
  assertEquals(invalidKeys("sink", { "topics": "a", "topics.regex": "b" }), [
    "topics",
    "topics.regex",
  ]);
  assertEquals(invalidKeys("sink", { topics: "a,dead", ...deadLetters }), ["topics"]);
  assertEquals(invalidKeys("sink", { "topics.regex": "d.*", ...deadLetters }), ["topics.regex"]);
  assertEquals(invalidKeys("sink", { "topics.regex": "(" }), ["topics.regex"]);
});

Deno.test("connector config: any topic.creation key requires the default group's counts", () => {
  const [factor, partitions] = ["replication.factor", "partitions"].map((name) =>
    `topic.creation.default.${name}`
  );
  const group = { "topic.creation.groups": "g" };
  assertEquals(invalidKeys("source", group), [factor, partitions]);
  assertEquals(invalidKeys("source", { ...group, [factor]: "-1", [partitions]: "2" }), []);
  assertEquals(invalidKeys("source", { [factor]: "0", [partitions]: "2" }), [factor]);
});

Deno.test("connector config: only tuning keys can be overridden, and errors omit the value", () => {
  const tuning = { "producer.override.linger.ms": "5", "consumer.override.max.poll.records": "1" };
  assertEquals(invalidKeys("source", tuning), []);
  for (
    const name of [
      "producer.override.transactional.id",
      "consumer.override.group.id",
      "admin.override.sasl.jaas.config",
    ]
  ) {
    const [{ key, message }] = problems("source", { [name]: "secret" });
    assertEquals([key, message.includes("secret")], [name, false]);
  }
});

Deno.test("connector config: a separate offset topic and connector-defined transactions are rejected", () => {
  const config = { "transaction.boundary": "connector", "offsets.storage.topic": "t" };
  assertEquals(invalidKeys("source", config), Object.keys(config));
});
