/**
 * Confluent Server's topic configs for broker-side schema ID validation. Apache Kafka does not have
 * them, so they are described only if set.
 */
import { boolean, type ConfigKeys, string } from "../define.ts";

/** The Java package of Confluent's subject name strategies. */
const STRATEGY_PACKAGE = "io.confluent.kafka.serializers.subject.";

const strategy = (part: string) =>
  string(`${STRATEGY_PACKAGE}TopicNameStrategy`, {
    doc: `Subject name strategy for validating the schema of a record's ${part}: ` +
      `TopicNameStrategy ({topic}-${part}), RecordNameStrategy ({record name}) or ` +
      "TopicRecordNameStrategy ({topic}-{record name}).",
    in: ["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"]
      .map((name) => STRATEGY_PACKAGE + name),
    internal: true,
  });

const validation = (part: string) =>
  boolean(false, {
    doc: `Whether the broker rejects a record whose ${part} does not start with the ID of a ` +
      `schema registered for the topic. A null ${part} is accepted.`,
    internal: true,
  });

export const CONFLUENT_TOPIC_CONFIGS = {
  "confluent.key.schema.validation": validation("key"),
  "confluent.value.schema.validation": validation("value"),
  "confluent.key.subject.name.strategy": strategy("key"),
  "confluent.value.subject.name.strategy": strategy("value"),
} as const satisfies ConfigKeys;
