/** The keys of Confluent's AvroConverter, and the subject that they select. */
import { type AvroType, fullName } from "../../../lib/avro/types.ts";
import { customKey, InvalidValue, key, type Parsed } from "../../config/config_def.ts";
import { EXTERNAL_REGISTRY_CONFIG } from "../registry/external_registry.ts";
import { AVRO_MAPPING_CONFIG } from "./avro_options.ts";

const SUBJECTS = "io.confluent.kafka.serializers.subject.";
const SCHEMA_IDS = "io.confluent.kafka.serializers.schema.id.";
const STRATEGIES = ["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"] as const;

function strategyKey(part: string) {
  const options = {
    doc: `How the subject of a ${part}'s schema is named.`,
    default: SUBJECTS + STRATEGIES[0],
    choices: STRATEGIES.map((name) => SUBJECTS + name),
  };
  return customKey("CLASS", options, (text) => {
    const strategy = STRATEGIES.find((name) => text === name || text === SUBJECTS + name);
    if (strategy !== undefined) return strategy;
    throw new InvalidValue(`Class must be one of: ${options.choices.join(", ")}`);
  });
}

const ID_IN_PREFIX = "The schema ID is always written in the first five bytes.";
const idSerializer = key.unsupported(ID_IN_PREFIX, `${SCHEMA_IDS}PrefixSchemaIdSerializer`);
export const PREFIX_DESERIALIZER = `${SCHEMA_IDS}PrefixSchemaIdDeserializer`;
const DUAL_DESERIALIZER = `${SCHEMA_IDS}DualSchemaIdDeserializer`;
const idDeserializer = key.oneOf([DUAL_DESERIALIZER, PREFIX_DESERIALIZER, ""], {
  doc:
    "Read the schema ID from a record header if there is one, or only from the first five bytes.",
  default: DUAL_DESERIALIZER,
});
const USE_ID = "Use use.schema.id or use.latest.version.";
const NO_RULES = "Data contract rules need the Java runtime.";

export const AVRO_CONFIG = {
  ...EXTERNAL_REGISTRY_CONFIG,
  "auto.register.schemas": key.boolean({ doc: "Register new schemas.", default: "true" }),
  "normalize.schemas": key.boolean({
    doc: "Normalize a schema when registering or looking it up.",
    default: "false",
  }),
  "use.latest.version": key.boolean({
    doc: "Read records as the subject's latest version. If auto.register.schemas is false, write " +
      "them with it too. Restart the task to use a newer version.",
    default: "false",
  }),
  "latest.compatibility.strict": key.boolean({
    doc:
      "Reject a record that has a field that the latest version lacks, instead of dropping the field.",
    default: "true",
  }),
  "use.schema.id": key.int({
    doc: "Write with this schema if auto.register.schemas is false, or -1 for none.",
    default: "-1",
    min: -1,
  }),
  "id.compatibility.strict": key.boolean({
    doc: "Like latest.compatibility.strict, for use.schema.id.",
    default: "true",
  }),
  "key.subject.name.strategy": strategyKey("key"),
  "value.subject.name.strategy": strategyKey("value"),
  "avro.fail.on.trailing.data": key.boolean({
    doc: "Reject a record that has bytes after its value.",
    default: "false",
  }),
  ...AVRO_MAPPING_CONFIG,
  "use.schema.guid": key.unsupported(USE_ID),
  "use.latest.with.metadata": key.unsupported(USE_ID),
  "latest.cache.ttl.sec": key.unsupported("Restart the task to use a new version.", "-1"),
  "context.name.strategy": key.unsupported(
    "Schema contexts need the Java runtime.",
    "io.confluent.kafka.serializers.context.NullContextNameStrategy",
  ),
  "key.schema.id.serializer": idSerializer,
  "value.schema.id.serializer": idSerializer,
  "key.schema.id.deserializer": idDeserializer,
  "value.schema.id.deserializer": idDeserializer,
  "rule.executors": key.unsupported(NO_RULES),
  "rule.actions": key.unsupported(NO_RULES),
  "validation.rules.execution": key.unsupported(NO_RULES, "DISABLED"),
  "schema.backup.enabled": key.unsupported("Remove it.", "false"),
  "schema.reflection": key.unsupported("It needs Java classes.", "false"),
  "specific.avro.reader": key.unsupported("It needs Java classes.", "false"),
};

export type AvroConfig = Parsed<typeof AVRO_CONFIG>;

/** Returns null if the strategy needs a record's name, and the type is not a record. */
export function subjectOf(
  config: AvroConfig,
  part: "key" | "value",
  topic: string,
  type: AvroType,
): string | null {
  const strategy = config[`${part}.subject.name.strategy`];
  if (strategy === "TopicNameStrategy") return `${topic}-${part}`;
  if (type.kind !== "record") return null;
  return strategy === "RecordNameStrategy" ? fullName(type) : `${topic}-${fullName(type)}`;
}
