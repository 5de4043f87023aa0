/** The config keys and checks that both connector classes of the PostgreSQL sink share. */
import {
  type ConfigDef,
  type ConfigKey,
  key,
  type Parsed,
  type RawConfig,
} from "../../../../config/config_def.ts";
import { ConfigError } from "../../../../data/errors.ts";
import { DEFAULT_PLACEHOLDER } from "../../../../data/unavailable_value.ts";
import { SSL_MODES } from "../../transport.ts";
import { type DriverProperty, parseConnection } from "./jdbc_url.ts";
import type { SinkSettings } from "./settings.ts";

const PEM_OR_FILE = "as PEM text or a file in takhin.connect.file.dirs";

export const UTC_ONLY: ConfigKey<null> = key.unsupported(
  "Timestamps are written in UTC.",
  "UTC",
  "Etc/UTC",
  "GMT",
  "Z",
);

export const COMMON_KEYS = {
  "connection.url": key.string({
    doc: "URL of the database, as in jdbc:postgresql://HOST:PORT/DATABASE?sslmode=verify-full.",
    importance: "HIGH",
  }),
  "connection.password": key.password({
    doc: "Password of the database user.",
    default: null,
    importance: "HIGH",
  }),
  "connection.sslmode": key.oneOf(SSL_MODES, {
    doc: "Whether to use TLS and verify the server (default: the URL's sslmode, or prefer).",
    default: null,
  }),
  "connection.sslrootcert": key.string({
    doc: `Trusted CAs, ${PEM_OR_FILE} (default: the system's, with verify-full).`,
    default: null,
  }),
  "connection.sslcert": key.string({ doc: `Client certificate, ${PEM_OR_FILE}.`, default: null }),
  "connection.sslkey": key.password({
    doc: `Client's private key, ${PEM_OR_FILE}.`,
    default: null,
  }),
  "connection.sslpassword": key.password({ doc: "Password of the private key.", default: null }),
  "insert.mode": key.oneOf(["insert", "upsert", "update"], {
    doc: "Statement that writes a row. With update, a record without a row is skipped.",
    default: "insert",
    importance: "HIGH",
  }),
  "delete.enabled": key.boolean({
    doc: "Delete the row for a tombstone or a delete event. Requires the key mode record_key.",
    default: "false",
  }),
  "session.replication.role": key.oneOf(["origin", "replica"], {
    doc:
      "With replica, foreign keys and triggers do not apply to the sink's writes. With origin, " +
      "they do, even if a cascade can lose rows (default: stop before such a cascade).",
    default: null,
  }),
  "schemaless.time.unit": key.oneOf(["milliseconds", "microseconds"], {
    doc:
      "Unit of an ambiguous time or timestamp in a change event without a schema (default: stop).",
    default: null,
  }),
  "create.generated.columns": key.boolean({
    doc: "Create the generated columns that the source's generated.column.headers define. " +
      "Any producer of the topics can then run immutable SQL expressions as the sink's role.",
    default: "false",
  }),
  "snapshot.replace.rows": key.boolean({
    doc: "Empty a table when its source repeats a snapshot, if deletes or truncates are enabled " +
      "(default: with delete.enabled, if truncates are enabled too or the table has its topic's name).",
    default: null,
  }),
  "unavailable.value.handling": key.oneOf(["reject", "report"], {
    doc: "With report, skip a record whose TOAST value the table lacks, and report a problem " +
      "until the next snapshot. With reject, it is a bad record.",
    default: "reject",
  }),
  "unavailable.value.placeholder": key.string({
    doc: "The source's placeholder for an unchanged TOAST value. Such a column is not changed.",
    default: DEFAULT_PLACEHOLDER,
  }),
};

/** Returns the undeclared keys that match `driverKeys`. Their last part is a property of the driver. */
export function driverProperties(
  config: RawConfig,
  driverKeys: RegExp,
  declared: ConfigDef,
): DriverProperty[] {
  return Object.entries(config)
    .filter(([key]) => driverKeys.test(key) && !Object.hasOwn(declared, key))
    .map(([key, value]) => ({ key, name: key.slice(key.lastIndexOf(".") + 1), value }));
}

export function commonSettings(
  config: RawConfig,
  values: Parsed<typeof COMMON_KEYS>,
  userKey: string,
  user: string | null,
  properties: readonly DriverProperty[],
): Pick<
  SinkSettings,
  | "connection"
  | "tls"
  | "searchPath"
  | "insertMode"
  | "placeholder"
  | "replicationRole"
  | "topics"
  | "timeUnit"
  | "reportsUnavailable"
  | "createsGeneratedColumns"
  | "snapshotReplacesRows"
> {
  const declared = (["sslmode", "sslrootcert"] as const).flatMap((name) => {
    const value = values[`connection.${name}`];
    return value ? [{ key: `connection.${name}`, name, value }] : [];
  });
  const connection = parseConnection({
    url: values["connection.url"],
    user,
    properties: [...declared, ...properties],
    password: values["connection.password"],
    tls: {
      sslrootcert: values["connection.sslrootcert"],
      sslcert: values["connection.sslcert"],
      sslkey: values["connection.sslkey"],
      sslpassword: values["connection.sslpassword"],
    },
  }, userKey);
  const placeholder = values["unavailable.value.placeholder"];
  if (placeholder === "") {
    const name = "unavailable.value.placeholder";
    throw new ConfigError(name, `${name} must not be empty.`);
  }
  return {
    ...connection,
    insertMode: values["insert.mode"],
    placeholder,
    replicationRole: values["session.replication.role"],
    topics: config.topics?.trim() ? config.topics.split(",").map((topic) => topic.trim()) : null,
    reportsUnavailable: values["unavailable.value.handling"] === "report",
    createsGeneratedColumns: values["create.generated.columns"],
    snapshotReplacesRows: values["snapshot.replace.rows"],
    timeUnit: values["schemaless.time.unit"],
  };
}

/** Throws `ConfigError` for an invalid combination of keys. */
export function checked(settings: SinkSettings): SinkSettings {
  const { keyMode, keyFields, insertMode, keyNames } = settings;
  if (insertMode !== "insert" && keyMode === "none") {
    const message = `insert.mode=${insertMode} requires a primary key. Set ${keyNames.keyMode}.`;
    throw new ConfigError(keyNames.keyMode, message);
  }
  if (settings.deletes === "apply" && keyMode !== "record_key") {
    const message = `delete.enabled=true requires ${keyNames.keyMode}=record_key, not ${keyMode}.`;
    throw new ConfigError("delete.enabled", message);
  }
  if (keyMode === "kafka" && keyFields.length !== 0 && keyFields.length !== 3) {
    const message = `With ${keyNames.keyMode}=kafka, ${keyNames.keyFields} must be empty or ` +
      "name three columns: topic, partition and offset.";
    throw new ConfigError(keyNames.keyFields, message);
  }
  if (settings.tableFormat === "") {
    throw new ConfigError(keyNames.tableFormat, `${keyNames.tableFormat} must not be empty.`);
  }
  return settings;
}
