/** The config keys of Debezium's JDBC sink. Its keys for connection pools, buffers and retries are ignored. */
import { key, parseConfig, type RawConfig } from "../../../../config/config_def.ts";
import { ConfigError } from "../../../../data/errors.ts";
import { checked, COMMON_KEYS, commonSettings, driverProperties, UTC_ONLY } from "./common_keys.ts";
import type { KeyNames, SinkSettings } from "./settings.ts";

const TABLE_NAMING = key.unsupported(
  "Use collection.name.format or a routing transform.",
  "io.debezium.sink.naming.DefaultCollectionNamingStrategy",
  "io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy",
);

export const DEBEZIUM_KEYS = {
  ...COMMON_KEYS,
  "connection.username": key.string({
    doc: "Name of the database user.",
    default: null,
    importance: "HIGH",
  }),
  "primary.key.mode": key.oneOf(["none", "kafka", "record_key", "record_value", "record_header"], {
    doc: "Where the primary key comes from.",
    default: "none",
    importance: "HIGH",
  }),
  "primary.key.fields": key.list({
    doc: "Fields of the primary key (default: all). For a primitive key, the name of its column.",
    default: "",
  }),
  "truncate.enabled": key.boolean({
    doc: "Empty the table for a truncate event. The topic must have one partition.",
    default: "false",
  }),
  "schema.evolution": key.oneOf(["none", "basic"], {
    doc: "With basic, create missing tables, and add and widen columns.",
    default: "none",
  }),
  "collection.name.format": key.string({
    doc: "Name of the table, or SCHEMA.TABLE. It may contain ${topic}, in which dots become " +
      "underscores, and fields of a change event's source, such as ${source.table}.",
    default: "${topic}",
  }),
  "table.name.format": key.string({ doc: "Former name of collection.name.format.", default: null }),
  "quote.identifiers": key.boolean({
    doc: "Preserve the case of table and column names instead of folding them to lowercase.",
    default: "false",
  }),
  "field.include.list": key.list({
    doc: "Fields to write, as FIELD or TOPIC:FIELD (default: all).",
    default: "",
  }),
  "field.exclude.list": key.list({ doc: "Fields to omit, as FIELD or TOPIC:FIELD.", default: "" }),
  "batch.size": key.int({ doc: "Maximum rows in one statement.", default: "500", min: 0 }),
  "use.time.zone": UTC_ONLY,
  "database.time_zone": UTC_ONLY,
  "hibernate.jdbc.time_zone": UTC_ONLY,
  "hibernate.default_schema": key.unsupported("Put the schema in collection.name.format."),
  "collection.naming.strategy": TABLE_NAMING,
  "table.naming.strategy": TABLE_NAMING,
  "collection.table.format": key.unsupported(
    "Use ${source.schema} and ${source.table} in collection.name.format.",
    "${table}",
  ),
  "column.naming.strategy": key.unsupported(
    "Rename fields with the ReplaceField transform.",
    "io.debezium.sink.naming.DefaultColumnNamingStrategy",
    "io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy",
  ),
  "cloud.events.schema.name.pattern": key.unsupported(
    "CloudEvents are not unwrapped.",
    ".*CloudEvents\\.Envelope$",
  ),
};

/** The keys that Hibernate passes to the driver, and the TLS keys of Confluent's class. */
export const DEBEZIUM_DRIVER_KEYS = new RegExp(
  "^(?:hibernate\\.connection\\.(?!(?:attempts|username|url|provider_class)$)[^.]*|" +
    "connection\\.(?:ssl|sslNegotiation|channelBinding|gssEncMode))$",
);

const KEY_NAMES: KeyNames = {
  keyMode: "primary.key.mode",
  keyFields: "primary.key.fields",
  tableFormat: "collection.name.format",
  createTables: "schema.evolution=basic",
  addColumns: "schema.evolution=basic",
};

function fieldFilter(
  included: readonly string[],
  excluded: readonly string[],
): SinkSettings["includesField"] {
  if (included.length > 0 && excluded.length > 0) {
    const message = "Set field.include.list or field.exclude.list, not both.";
    throw new ConfigError("field.exclude.list", message);
  }
  const entries = new Set([...included, ...excluded]);
  if (entries.size === 0) return () => true;
  return (topic, field) => {
    if (entries.has(field) || entries.has(`${topic}:${field}`)) return included.length > 0;
    // An include list does not restrict a topic to which none of its entries apply.
    return !included.some((entry) => !entry.includes(":") || entry.startsWith(`${topic}:`));
  };
}

/** Throws `ConfigError`. */
export function debeziumSettings(config: RawConfig): SinkSettings {
  const values = parseConfig(DEBEZIUM_KEYS, config);
  const evolves = values["schema.evolution"] === "basic";
  const formerFormat = "collection.name.format" in config ? null : values["table.name.format"];
  const properties = driverProperties(config, DEBEZIUM_DRIVER_KEYS, DEBEZIUM_KEYS);
  return checked({
    ...commonSettings(
      config,
      values,
      "connection.username",
      values["connection.username"],
      properties,
    ),
    keyMode: values["primary.key.mode"],
    keyFields: values["primary.key.fields"],
    deletes: values["delete.enabled"] ? "apply" : "skip",
    truncates: values["truncate.enabled"] ? "apply" : "skip",
    createsTables: evolves,
    addsColumns: evolves,
    tableFormat: formerFormat ?? values["collection.name.format"],
    replacesDots: true,
    preservesCase: values["quote.identifiers"],
    includesField: fieldFilter(values["field.include.list"], values["field.exclude.list"]),
    replacesNullWithDefault: false,
    stringColumn: null,
    statementRowsMax: Math.max(1, values["batch.size"]),
    keyNames: KEY_NAMES,
  });
}
