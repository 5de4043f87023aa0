/** The fixed schemas of Debezium's events. */
import {
  OPTIONAL_STRING,
  type Schema,
  STRING,
  type StructSchema,
} from "../../../../data/schema.ts";
import { debeziumSchema, plainSchema, withParameters } from "../types/column_type.ts";

const INT64 = plainSchema("int64");
const OPTIONAL_INT64 = plainSchema("int64", true);

function struct(name: string, fields: Record<string, Schema>, optional = false): StructSchema {
  const entries = Object.entries(fields).map(([name, schema]) => ({ name, schema }));
  return { type: "struct", optional, name, version: 1, fields: entries };
}

const SNAPSHOT_MARKERS = [
  "true",
  "first",
  "first_in_data_collection",
  "last_in_data_collection",
  "last",
  "false",
  "incremental",
] as const;

export type SnapshotMarker = (typeof SNAPSHOT_MARKERS)[number];

export const SOURCE = struct("io.debezium.connector.postgresql.Source", {
  version: STRING,
  connector: STRING,
  name: STRING,
  ts_ms: INT64,
  snapshot: {
    ...withParameters(debeziumSchema("string", "data.Enum"), { allowed: SNAPSHOT_MARKERS.join() }),
    optional: true,
    defaultValue: "false",
  },
  db: STRING,
  sequence: OPTIONAL_STRING,
  ts_us: OPTIONAL_INT64,
  ts_ns: OPTIONAL_INT64,
  schema: STRING,
  table: STRING,
  txId: OPTIONAL_INT64,
  lsn: OPTIONAL_INT64,
  xmin: OPTIONAL_INT64,
  origin: OPTIONAL_STRING,
  origin_lsn: OPTIONAL_INT64,
});

export const TRANSACTION_BLOCK = struct(
  "event.block",
  { id: STRING, total_order: INT64, data_collection_order: INT64 },
  true,
);

export function envelopeSchema(name: string, row: StructSchema): StructSchema {
  const fields = {
    before: row,
    after: row,
    source: SOURCE,
    transaction: TRANSACTION_BLOCK,
    op: STRING,
    ts_ms: OPTIONAL_INT64,
    ts_us: OPTIONAL_INT64,
    ts_ns: OPTIONAL_INT64,
  };
  return { ...struct(name, fields), version: 2 };
}

export const TABLE_EVENT_COUNT = struct(
  "event.collection",
  { data_collection: STRING, event_count: INT64 },
  true,
);
export const TRANSACTION_KEY = struct("io.debezium.connector.common.TransactionMetadataKey", {
  id: STRING,
});
export const TRANSACTION_VALUE = struct("io.debezium.connector.common.TransactionMetadataValue", {
  status: STRING,
  id: STRING,
  event_count: OPTIONAL_INT64,
  data_collections: { type: "array", optional: true, items: TABLE_EVENT_COUNT },
  ts_ms: INT64,
});

export const HEARTBEAT_KEY = struct("io.debezium.connector.common.ServerNameKey", {
  serverName: STRING,
});
export const HEARTBEAT_VALUE = struct("io.debezium.connector.common.Heartbeat", { ts_ms: INT64 });

export const MESSAGE_KEY = struct("io.debezium.connector.postgresql.MessageKey", {
  prefix: OPTIONAL_STRING,
});

/** `content` depends on `binary.handling.mode`. */
export function messageSchemas(content: Schema): { block: StructSchema; value: StructSchema } {
  const block = struct("io.debezium.connector.postgresql.Message", {
    prefix: OPTIONAL_STRING,
    content: { ...content, optional: true },
  });
  const value = struct("io.debezium.connector.postgresql.MessageValue", {
    op: STRING,
    ts_ms: OPTIONAL_INT64,
    source: SOURCE,
    transaction: TRANSACTION_BLOCK,
    message: block,
  });
  return { block, value };
}
