/** The keys of the PostgreSQL source. Debezium's tuning keys are omitted, and so are ignored. */
import { customKey, InvalidValue, key } from "../../../../config/config_def.ts";
import { JavaPattern, parsePatternList } from "../../../../config/java_pattern.ts";
import { DEFAULT_PLACEHOLDER } from "../../../../data/unavailable_value.ts";
import { quoteIdentifier } from "../../sql.ts";
import { SSL_MODES } from "../../transport.ts";
import { UNSUPPORTED_KEYS } from "./unsupported_keys.ts";

export type Operation = "c" | "u" | "d" | "t";

export interface ReplicaIdentityRule {
  readonly tables: JavaPattern;
  /** The SQL after `REPLICA IDENTITY`. */
  readonly clause: string;
}

const pattern = (source: string) => new JavaPattern(source.trim(), { ignoreCase: true });

const matching = (format: RegExp, rule: string) => (text: string): string => {
  if (!format.test(text)) throw new InvalidValue(rule);
  return text;
};
const required = matching(/^[^\0]+$/, "A value is required");
const topicPart = matching(/^[\w.-]*$/, "Use only letters, digits, hyphens, dots and underscores");
const hostName = matching(/^[^\s/,]+$/, "Use one host name or IP address");
const slotName = matching(
  /^[a-z\d_]{1,63}$/,
  "Use up to 63 lowercase letters, digits and underscores",
);
const publicationName = matching(/^[^\0]{1,63}$/, "Use 1 to 63 characters");

function parseOperations(text: string): ReadonlySet<Operation> {
  const names = text.toLowerCase().split(",").map((name) => name.trim());
  if (names.some((name) => !/^([cudt]|none|)$/.test(name))) {
    throw new InvalidValue("Use a comma-separated list of c, u, d and t, or none");
  }
  return new Set(names.filter((name) => name.length === 1) as Operation[]);
}

/** Returns a pattern of `schema.table.column` for each key column, in order. */
function parseKeyColumns(text: string): readonly JavaPattern[] {
  return text.split(";").filter((rule) => rule.trim() !== "").flatMap((rule) => {
    const [, table, columns] = /^([^:]+):([^:,]+(?:,[^:,]+)*)$/.exec(rule.trim()) ?? [];
    if (table === undefined) throw new InvalidValue("Use schema.table:column,column;…");
    return columns.split(",").map((column) => pattern(`${table}.${column.trim()}`));
  });
}

function parseReplicaIdentities(text: string): readonly ReplicaIdentityRule[] {
  return text.split(",").filter((rule) => rule.trim() !== "").map((rule) => {
    const match = /^([^\s:]+):(?:(DEFAULT|FULL|NOTHING)|INDEX (\w+))$/i.exec(rule.trim());
    if (match === null) {
      throw new InvalidValue("Use schema.table: followed by DEFAULT, FULL, NOTHING or INDEX name");
    }
    const clause = match[2]?.toUpperCase() ?? `USING INDEX ${quoteIdentifier(match[3])}`;
    return { tables: pattern(match[1]), clause };
  });
}

function parsePlaceholder(text: string): Uint8Array {
  if (!text.startsWith("hex:")) return new TextEncoder().encode(required(text));
  return Uint8Array.fromHex(matching(/^([\da-f]{2})+$/i, "Invalid hex digits")(text.slice(4)));
}

/** Returns pgoutput's `origin` option, which is the only one that leaves the format unchanged. */
function parseOrigin(text: string): string | null {
  if (text === "") return null;
  const rule = "Takhin supports only origin=none and origin=any";
  return matching(/^origin=(none|any);?$/, rule)(text).replace(/^origin=|;/g, "");
}

function inGroup(group: string) {
  return <D extends string | null>(defaultValue: D, doc: string) =>
    ({ group, default: defaultValue, doc }) as const;
}
const connection = inGroup("Connection");
const replication = inGroup("Replication");
const filters = inGroup("Filters");
const snapshot = inGroup("Snapshot");
const events = inGroup("Events");
const types = inGroup("Column types");

const essential = (doc: string) => ({ group: "Connection", importance: "HIGH", doc }) as const;
const patterns = (options: ReturnType<typeof filters<"">>) =>
  customKey("LIST", options, parsePatternList);
const ADJUSTMENTS = ["none", "avro", "avro_unicode"] as const;

export const SUPPORTED_KEYS = {
  "topic.prefix": customKey("STRING", {
    ...essential("Required. The prefix of the topics, which are named PREFIX.schema.table."),
    default: "",
  }, topicPart),
  "database.hostname": customKey("STRING", essential("The server's host."), hostName),
  "database.port": key.int({
    ...essential("The server's port."),
    default: "5432",
    min: 1,
    max: 65535,
  }),
  "database.user": customKey("STRING", essential("A role with REPLICATION."), required),
  "database.password": key.password({ ...essential("The role's password."), default: null }),
  "database.dbname": customKey("STRING", essential("The database to capture."), required),
  "database.sslmode": key.oneOf(
    SSL_MODES,
    connection("prefer", "Whether to use TLS and verify the server, as in libpq."),
  ),
  "database.sslrootcert": key.string(
    connection(
      null,
      "The trusted CAs, as PEM text or a file in takhin.connect.file.dirs (default: the system's, with verify-full).",
    ),
  ),
  "database.sslcert": key.string(
    connection(null, "The client certificate, as PEM text or a file."),
  ),
  "database.sslkey": key.password(
    connection(null, "The client's private key, as PEM text or a PEM or PKCS #8 file."),
  ),
  "database.sslpassword": key.password(connection(null, "The password of the private key.")),
  "database.initial.statements": key.string(
    connection(
      "",
      "SQL to run on each connection except the replication connection. Write ;; for a semicolon within a statement.",
    ),
  ),
  "database.query.timeout.ms": key.int({
    ...connection("600000", "The timeout of queries other than the snapshot's, or 0 for none."),
    min: 0,
  }),

  "slot.name": customKey("STRING", {
    ...replication("debezium", "The replication slot. Each connector needs its own."),
    importance: "HIGH",
  }, slotName),
  "slot.failover": key.boolean(
    replication(
      "false",
      "Whether the slot, new or existing, becomes a failover slot (PostgreSQL 17).",
    ),
  ),
  "slot.stream.params": customKey(
    "STRING",
    replication(
      "",
      "origin=none omits changes that were replicated from another server (PostgreSQL 16).",
    ),
    parseOrigin,
  ),
  "publication.name": customKey(
    "STRING",
    replication("dbz_publication", "The publication to stream."),
    publicationName,
  ),
  "publication.autocreate.mode": key.oneOf(
    ["all_tables", "filtered", "no_tables", "disabled"],
    replication(
      "all_tables",
      "The tables of the publication, if it must be created. filtered also updates it at each start.",
    ),
  ),
  "follow.migrations": key.boolean(
    replication(
      "false",
      "Whether the task takes the snapshot that a new or migrated table needs, instead of reporting it (Takhin only).",
    ),
  ),
  "generated.column.headers": key.boolean(
    replication(
      "false",
      "Whether an event has a header with the definition of each generated column (Takhin only).",
    ),
  ),
  "publish.via.partition.root": key.boolean(
    replication(
      "false",
      "Whether a new publication reports changes of partitions as changes of their parent table.",
    ),
  ),
  "replica.identity.autoset.values": customKey(
    "STRING",
    replication("", "Replica identities to set at each start, such as public.orders:FULL."),
    parseReplicaIdentities,
  ),
  "offset.mismatch.strategy": key.oneOf(
    ["no_validation", "trust_offset", "trust_slot", "trust_greater_lsn"],
    replication(
      "trust_offset",
      "If the slot is ahead of the stored offset, trust_slot and trust_greater_lsn accept the gap, and the others fail.",
    ),
  ),
  "status.update.interval.ms": key.int({
    ...replication("10000", "How often to report to the server, and to advance an idle slot."),
    min: 1,
  }),

  "schema.include.list": patterns(filters("", "Patterns of the schemas to capture.")),
  "schema.exclude.list": patterns(filters("", "Patterns of the schemas to omit.")),
  "table.include.list": customKey("LIST", {
    ...filters("", "Patterns of the tables to capture, as schema.table (default: all)."),
    importance: "HIGH",
  }, parsePatternList),
  "table.exclude.list": patterns(filters("", "Patterns of the tables to omit.")),
  "column.include.list": patterns(
    filters("", "Patterns of the columns in record values, as schema.table.column."),
  ),
  "column.exclude.list": patterns(
    filters("", "Patterns of the columns to omit from record values."),
  ),
  "message.prefix.include.list": patterns(
    filters("", "Patterns of the logical decoding messages to capture."),
  ),
  "message.prefix.exclude.list": patterns(
    filters("", "Patterns of the logical decoding messages to omit."),
  ),
  "skipped.operations": customKey(
    "LIST",
    filters("t", "The operations to omit: c, u, d and t (truncate), or none."),
    parseOperations,
  ),
  "skip.messages.without.change": key.boolean(
    filters(
      "false",
      "Whether to omit updates that change no captured column. It needs REPLICA IDENTITY FULL.",
    ),
  ),

  "snapshot.mode": key.oneOf([
    "initial",
    "initial_only",
    "no_data",
    "never",
    "always",
    "when_needed",
  ], {
    ...snapshot("initial", "When to read the existing rows. never is the former name of no_data."),
    importance: "HIGH",
  }),
  "snapshot.include.collection.list": patterns(
    snapshot("", "Patterns of the captured tables to snapshot (default: all)."),
  ),
  "snapshot.select.statement.overrides": key.list(
    snapshot(
      "",
      "Tables whose rows are selected by the query in snapshot.select.statement.overrides.SCHEMA.TABLE.",
    ),
  ),

  "tombstones.on.delete": key.boolean(
    events("true", "Whether a tombstone follows each delete event."),
  ),
  "message.key.columns": customKey(
    "STRING",
    events("", "Key columns that replace the primary key, as schema.table:column,column;…"),
    parseKeyColumns,
  ),
  "provide.transaction.metadata": key.boolean(
    events(
      "false",
      "Whether to write BEGIN and END events, and number the changes of each transaction.",
    ),
  ),
  "extended.headers.enabled": key.boolean(
    events("true", "Whether to add the __debezium.context headers."),
  ),
  "heartbeat.interval.ms": key.int({
    ...events("0", "How often to write a heartbeat record, or 0 for never."),
    min: 0,
  }),
  "heartbeat.action.query": key.string(events("", "SQL to run at each heartbeat.")),
  "heartbeat.topics.prefix": customKey(
    "STRING",
    events("", "The former name of topic.heartbeat.prefix."),
    topicPart,
  ),
  "topic.heartbeat.prefix": customKey(
    "STRING",
    events("", "The prefix of the heartbeat topic (default: __debezium-heartbeat)."),
    topicPart,
  ),
  "topic.heartbeat.name": customKey(
    "STRING",
    events("", "The full name of the heartbeat topic."),
    topicPart,
  ),
  "topic.transaction": customKey(
    "STRING",
    events("transaction", "The suffix of the transaction topic."),
    topicPart,
  ),
  "topic.delimiter": customKey("STRING", events(".", "The separator in topic names."), topicPart),
  "schema.name.adjustment.mode": key.oneOf(
    ADJUSTMENTS,
    events("none", "How to replace characters that Avro forbids in schema names."),
  ),
  "field.name.adjustment.mode": key.oneOf(
    ADJUSTMENTS,
    events("none", "How to replace characters that Avro forbids in field names."),
  ),
  "column.propagate.source.type": patterns(
    events("", "Patterns of the columns whose schemas name their SQL type."),
  ),
  "datatype.propagate.source.type": patterns(
    events("", "Patterns of schema.table.type whose schemas name their SQL type."),
  ),

  "decimal.handling.mode": key.oneOf(
    ["precise", "double", "string"],
    types("precise", "The format of numeric and money."),
  ),
  "money.fraction.digits": key.short({
    ...types("2", "The scale of money in the precise mode."),
    min: 0,
  }),
  "time.precision.mode": key.oneOf([
    "adaptive",
    "adaptive_time_microseconds",
    "connect",
    "isostring",
    "microseconds",
    "nanoseconds",
  ], types("adaptive", "The format of date, time and timestamp.")),
  "interval.handling.mode": key.oneOf(
    ["numeric", "string"],
    types("numeric", "The format of interval: microseconds or ISO 8601."),
  ),
  "binary.handling.mode": key.oneOf(
    ["bytes", "base64", "base64-url-safe", "hex"],
    types("bytes", "The format of bytea."),
  ),
  "hstore.handling.mode": key.oneOf(["json", "map"], types("json", "The format of hstore.")),
  "include.unknown.datatypes": key.boolean(
    types(
      "false",
      "Whether columns of other types are written as the bytes of their text. Otherwise they are omitted, with a warning.",
    ),
  ),
  "event.converting.failure.handling.mode": key.oneOf(
    ["fail", "warn", "skip"],
    types(
      "warn",
      "Whether a value that its schema cannot hold fails the task, or becomes null with or without a warning.",
    ),
  ),
  "unavailable.value.placeholder": customKey(
    "STRING",
    types(
      DEFAULT_PLACEHOLDER,
      "The value of an unchanged TOAST column. The prefix hex: marks bytes.",
    ),
    parsePlaceholder,
  ),
} as const;

export const SOURCE_KEYS = { ...SUPPORTED_KEYS, ...UNSUPPORTED_KEYS };
