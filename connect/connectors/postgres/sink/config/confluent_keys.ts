/** The config keys of Confluent's JDBC sink. Its keys for retries, logging and table types are ignored. */
import { key, parseConfig, type RawConfig } from "../../../../config/config_def.ts";
import { checked, COMMON_KEYS, commonSettings, driverProperties, UTC_ONLY } from "./common_keys.ts";
import type { KeyNames, SinkSettings } from "./settings.ts";

export const CONFLUENT_KEYS = {
  ...COMMON_KEYS,
  "connection.user": key.string({
    doc: "Name of the database user.",
    default: null,
    importance: "HIGH",
  }),
  "pk.mode": key.oneOf(["none", "kafka", "record_key", "record_value"], {
    doc: "Where the primary key comes from.",
    default: "none",
    importance: "HIGH",
  }),
  "pk.fields": key.list({
    doc: "Fields of the primary key (default: all). For a primitive key, the name of its column.",
    default: "",
  }),
  "auto.create": key.boolean({ doc: "Create missing tables.", default: "false" }),
  "auto.evolve": key.boolean({ doc: "Add and widen columns.", default: "false" }),
  "table.name.format": key.string({
    doc: "Name of the table, or SCHEMA.TABLE. It may contain ${topic}.",
    default: "${topic}",
  }),
  "quote.sql.identifiers": key.oneOf(["always", "never"], {
    doc: "With never, table and column names are folded to lowercase.",
    default: "always",
  }),
  "fields.whitelist": key.list({ doc: "Fields to write (default: all).", default: "" }),
  "replace.null.with.default": key.boolean({
    doc:
      "Write a field's default instead of null. If omitted, it is false if the value converter is set to keep nulls.",
    default: "true",
  }),
  "string.output.value.column.name": key.string({
    doc: "Column for a record value that is a plain string.",
    default: "record_value",
  }),
  "batch.size": key.int({ doc: "Maximum rows in one statement.", default: "3000", min: 0 }),
  "db.timezone": UTC_ONLY,
  "dialect.name": key.unsupported("Only PostgreSQL is supported.", "PostgreSqlDatabaseDialect"),
  "date.calendar.system": key.unsupported(
    "Dates are written in the proleptic Gregorian calendar.",
    "PROLEPTIC_GREGORIAN",
  ),
  "timestamp.fields.list": key.unsupported("Use the TimestampConverter transform."),
  "jdbc.credentials.provider.class": key.unsupported(
    "Set connection.password, with a config provider for the secret.",
    "io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider",
  ),
};

/** The Java connector passes these keys to the driver, which has no property with the excluded names. */
export const CONFLUENT_DRIVER_KEYS = /^connection\.(?!(?:attempts|username|provider_class)$)[^.]*$/;

const KEY_NAMES: KeyNames = {
  keyMode: "pk.mode",
  keyFields: "pk.fields",
  tableFormat: "table.name.format",
  createTables: "auto.create=true",
  addColumns: "auto.evolve=true",
};

/** Throws `ConfigError`. */
export function confluentSettings(config: RawConfig): SinkSettings {
  const values = parseConfig(CONFLUENT_KEYS, config);
  const properties = driverProperties(config, CONFLUENT_DRIVER_KEYS, CONFLUENT_KEYS);
  const included = new Set(values["fields.whitelist"]);
  const user = values["connection.user"];
  const keepsNulls = !("replace.null.with.default" in config) &&
    (config["value.converter.replace.null.with.default"]?.trim().toLowerCase() === "false" ||
      config["value.converter.ignore.default.for.nullables"]?.trim().toLowerCase() === "true");
  return checked({
    ...commonSettings(config, values, "connection.user", user, properties),
    keyMode: values["pk.mode"],
    keyFields: values["pk.fields"],
    deletes: values["delete.enabled"] ? "apply" : "reject",
    truncates: "reject",
    createsTables: values["auto.create"],
    addsColumns: values["auto.evolve"],
    tableFormat: values["table.name.format"],
    replacesDots: false,
    preservesCase: values["quote.sql.identifiers"] === "always",
    includesField: (_topic, field) => included.size === 0 || included.has(field),
    replacesNullWithDefault: values["replace.null.with.default"] && !keepsNulls,
    stringColumn: values["string.output.value.column.name"],
    statementRowsMax: Math.max(1, values["batch.size"]),
    keyNames: KEY_NAMES,
  });
}
