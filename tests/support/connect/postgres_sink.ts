/** Gives each test of the PostgreSQL sink an empty schema on a shared server. */
import type { RawConfig } from "../../../connect/config/config_def.ts";
import type { PostgresConnection } from "../../../connect/connectors/postgres/connection.ts";
import { debeziumSink } from "../../../connect/connectors/postgres/sink/connectors.ts";
import type { SchemaAndValue } from "../../../connect/data/record.ts";
import type { Schema, StructSchema } from "../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../connect/data/value.ts";
import type { SinkConnector, SinkPosition } from "../../../connect/plugins/plugin.ts";
import type { PostgresServer } from "./postgres.ts";
import { type RecordParts, schemaless, sinkRecord, TestSinkContext } from "./sink_context.ts";

export const UPSERT: RawConfig = {
  "insert.mode": "upsert",
  "primary.key.mode": "record_key",
  "delete.enabled": "true",
};

export const TOAST = "__debezium_unavailable_value";

export type Fields = Record<string, [Schema, Value]>;

export function struct(fields: Fields, name?: string): SchemaAndValue {
  const entries = Object.entries(fields);
  const schema: StructSchema = {
    type: "struct",
    optional: false,
    name,
    fields: entries.map(([name, [schema]]) => ({ name, schema })),
  };
  return { schema, value: new Struct(schema, entries.map(([, [, value]]) => value)) };
}

export function row(id: number, fields: object | null, topic = "t"): RecordParts {
  return { topic, key: schemaless({ id }), value: schemaless(fields && { id, ...fields }) };
}

export function event(op: string, id: number, fields: object | null = null): RecordParts {
  const value = { op, after: fields && { id, ...fields }, source: { table: "t" } };
  return { key: schemaless({ id }), value: schemaless(value) };
}

/** The delete, tombstone and create with which Debezium reports a new primary key. */
export function keyChange(from: number, to: number, fields: object): RecordParts[] {
  const header = (key: string, id: number) => [{ key, ...schemaless({ id }) }];
  return [
    { ...event("d", from), headers: header("__debezium.newkey", to) },
    { ...row(from, null), headers: header("__debezium.newkey", to) },
    { ...event("c", to, fields), headers: header("__debezium.oldkey", from) },
  ];
}

export interface WriteOptions {
  readonly connector?: SinkConnector;
  readonly context?: TestSinkContext;
  /** The committed positions of an earlier task. */
  readonly positions?: readonly SinkPosition[];
}

export class SinkDatabase {
  constructor(readonly server: PostgresServer, public connection: PostgresConnection) {}

  /** Drops the tables of the previous test. */
  async reset(sql = ""): Promise<void> {
    await this.connection.query(`DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${sql}`);
  }

  /** Kills the server, and waits for its recovery. */
  async crash(): Promise<void> {
    await this.server.crash();
    await this.connection.close();
    await this.server.restart();
    this.connection = await this.server.connect();
  }

  config(extra: RawConfig): RawConfig {
    const { host, port, user, password } = this.server;
    return {
      "connection.url": `jdbc:postgresql://${host}:${port}/postgres?sslmode=disable`,
      "connection.username": user,
      "connection.password": password,
      ...extra,
    };
  }

  /** Runs one task over the batches. Offsets count the records from 0. */
  async write(
    config: RawConfig,
    batches: readonly (readonly RecordParts[])[],
    { connector = debeziumSink, context = new TestSinkContext(), positions = [] }: WriteOptions =
      {},
  ): Promise<TestSinkContext> {
    const { "connection.username": user, ...rest } = this.config(config);
    const userKey = connector === debeziumSink ? "connection.username" : "connection.user";
    const task = await connector.open({ ...rest, [userKey]: user }, context);
    try {
      await task.assigned!(positions);
      let offset = 0;
      for (const batch of batches) {
        await task.put(batch.map((parts) => sinkRecord(offset++, parts)));
      }
      return context;
    } finally {
      await task.close();
    }
  }

  /** Returns the rows of a table or subquery as sorted row literals, such as `(1,a,)`. */
  async rows(source = "t"): Promise<string[]> {
    const { rows } = await this.connection.query(`SELECT ROW(r.*) AS row FROM ${source} r`);
    return rows.map(({ row }) => row!).sort();
  }
}
