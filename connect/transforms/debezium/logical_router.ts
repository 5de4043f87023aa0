/** Debezium's routers that merge the change events of several tables into one topic. */
import { LRUCache } from "lru-cache";
import { customKey, key, type Parsed } from "../../config/config_def.ts";
import { JavaPattern } from "../../config/java_pattern.ts";
import { ConfigError } from "../../data/errors.ts";
import type { ConnectRecord } from "../../data/record.ts";
import { type Field, type Schema, STRING, type StructSchema } from "../../data/schema.ts";
import { Struct } from "../../data/value.ts";
import { compileRoute, nonEmpty, type RecordTransform, transformation } from "../definition.ts";
import {
  checkedStruct,
  fieldValues,
  inheritedMetadata,
  perSchema,
  requireStruct,
  requireStructSchema,
  structSchema,
} from "../structs.ts";
import { isChangeEvent } from "./envelope.ts";
import { adjustSchemaName } from "./avro_names.ts";

const PURPOSE = "Updating schema";

/** The maximum number of cached target topics, per input schema. */
const CACHED_TOPICS_MAX = 64;

function routerConfig(keyField: string) {
  return {
    "topic.regex": customKey(
      "STRING",
      { doc: "Java regular expression that the whole topic name must match." },
      (text) => new JavaPattern(nonEmpty(text)),
    ),
    "topic.replacement": customKey(
      "STRING",
      { doc: "New topic name, in which `$1` and `${name}` are groups of the regex." },
      nonEmpty,
    ),
    "key.enforce.uniqueness": key.boolean({
      doc: "Add a field to the key that identifies the original table.",
      default: "true",
    }),
    "key.field.name": key.string({ doc: "Name of that field.", default: keyField }),
    "key.field.regex": customKey("STRING", {
      doc: "Java regular expression that derives the value of that field from the original topic.",
      default: "",
    }, (text) => text === "" ? null : new JavaPattern(text)),
    "key.field.replacement": key.string({ doc: "Replacement for `key.field.regex`.", default: "" }),
    "schema.name.adjustment.mode": key.oneOf(["none", "avro", "avro_unicode"], {
      doc: "How to turn the new schema names into valid Avro names.",
      default: "none",
    }),
  };
}

type Settings = Parsed<ReturnType<typeof routerConfig>>;

function perSchemaAndTopic(
  derive: (schema: StructSchema, topic: string) => StructSchema,
): (schema: StructSchema, topic: string) => StructSchema {
  const cacheOf = perSchema((schema: StructSchema) =>
    new LRUCache<string, StructSchema>({
      max: CACHED_TOPICS_MAX,
      memoMethod: (topic) => derive(schema, topic),
    })
  );
  return (schema, topic) => cacheOf(schema).memo(topic);
}

function compileTableId(settings: Settings): (topic: string) => string {
  const { "key.field.regex": regex, "key.field.replacement": replacement } = settings;
  if (regex === null) return (topic) => topic;
  if (replacement === "") {
    const message = "key.field.replacement must be non-empty if key.field.regex is set.";
    throw new ConfigError("key.field.replacement", message);
  }
  const route = compileRoute(regex, "key.field.replacement", replacement);
  return (topic) => route(topic) ?? topic;
}

const isRow = ({ name }: Field): boolean => name === "before" || name === "after";

function compileRouter(settings: Settings): RecordTransform {
  const route = compileRoute(
    settings["topic.regex"],
    "topic.replacement",
    settings["topic.replacement"],
  );
  const tableId = compileTableId(settings);
  const isUnique = settings["key.enforce.uniqueness"];
  const renamed = (schema: Schema, name: string, fields: readonly Field[]): StructSchema =>
    structSchema(fields, {
      ...inheritedMetadata(schema),
      optional: schema.optional,
      name: adjustSchemaName(name, settings["schema.name.adjustment.mode"]),
    });
  const idFields = isUnique ? [{ name: settings["key.field.name"], schema: STRING }] : [];
  const keySchemaOf = perSchemaAndTopic((schema, topic) =>
    renamed(schema, `${topic}.Key`, [...schema.fields, ...idFields])
  );
  const envelopeSchemaOf = perSchemaAndTopic((envelope, topic) => {
    let row: StructSchema | undefined;
    const fields = envelope.fields.map((field) => {
      if (!isRow(field)) return field;
      row ??= renamed(
        field.schema,
        `${topic}.Value`,
        requireStructSchema(field.schema, PURPOSE).fields,
      );
      return { name: field.name, schema: row };
    });
    return renamed(envelope, `${topic}.Envelope`, fields);
  });
  const routedKey = (record: ConnectRecord, topic: string): Struct => {
    const { schema, values } = requireStruct(record.key, PURPOSE);
    return checkedStruct(
      keySchemaOf(schema, topic),
      isUnique ? [...values, tableId(record.topic)] : values,
    );
  };
  const routedEvent = (event: Struct, topic: string): Struct => {
    const schema = envelopeSchemaOf(event.schema, topic);
    const values = fieldValues(event, true).map((value, index) =>
      value instanceof Struct && isRow(schema.fields[index])
        ? checkedStruct(schema.fields[index].schema as StructSchema, value.values)
        : value
    );
    return checkedStruct(schema, values);
  };
  return (record) => {
    const topic = route(record.topic);
    if (topic === null || topic === "") return record;
    const key = record.key === null ? null : routedKey(record, topic);
    const routed = { ...record, topic, keySchema: key?.schema ?? null, key };
    if (record.value === null || !isChangeEvent(record)) return routed;
    const value = routedEvent(requireStruct(record.value, PURPOSE), topic);
    return { ...routed, valueSchema: value.schema, value };
  };
}

export const byLogicalTableRouter = transformation(
  routerConfig("__dbz__physicalTableIdentifier"),
  compileRouter,
);
export const toLogicalTopicRouter = transformation(
  routerConfig("__dbz__sourceIdentifier"),
  compileRouter,
);
