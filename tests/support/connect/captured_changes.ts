/** Builds the records of a CDC source, for the tests of the PostgreSQL sink. */
import type { RawConfig } from "../../../connect/config/config_def.ts";
import {
  FOLLOWS_HEADER,
  SNAPSHOT_HEADER,
  snapshotId,
} from "../../../connect/connectors/postgres/snapshot_marker.ts";
import { STRING } from "../../../connect/data/schema.ts";
import { type Fields, type SinkDatabase, struct, UPSERT } from "./postgres_sink.ts";
import type { RecordParts, TestSinkContext } from "./sink_context.ts";

export const EVOLVE: RawConfig = { ...UPSERT, "schema.evolution": "basic" };

let lsn = 0n;

/** Returns a change event with schemas, whose LSN is higher than that of all earlier ones. */
export function change(
  op: string,
  id: number | Fields,
  fields: Fields = {},
  table = "t",
): RecordParts {
  const key: Fields = typeof id === "number"
    ? { id: [{ type: "int32", optional: false }, id] }
    : id;
  const after = struct({ ...key, ...fields });
  const source = struct({
    table: [STRING, table],
    lsn: [{ type: "int64", optional: false }, lsn++],
  });
  const value = struct({
    op: [STRING, op],
    after: [after.schema!, after.value],
    source: [source.schema!, source.value],
  }, "t.Envelope");
  return { topic: table, key: struct(key), value };
}

export function inSnapshot(id: number, ...records: RecordParts[]): RecordParts[] {
  const headers = [{ key: SNAPSHOT_HEADER, schema: STRING, value: snapshotId(id) }];
  return records.map((record) => ({ ...record, headers }));
}

/** Writes records of a source with `follow.migrations` in a new task. */
export function writeFollowed(
  db: SinkDatabase,
  ...records: RecordParts[]
): Promise<TestSinkContext> {
  const header = { key: FOLLOWS_HEADER, schema: STRING, value: "true" };
  const batch = records.map((each) => ({ ...each, headers: [...each.headers ?? [], header] }));
  return db.write({ ...EVOLVE, "create.generated.columns": "true" }, [batch]);
}
