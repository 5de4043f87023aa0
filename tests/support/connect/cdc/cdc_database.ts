/** A PostgreSQL database that the steps of a CDC test share, and reset between them. */
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import type { ConnectRecord } from "../../../../connect/data/record.ts";
import { Struct, type Value } from "../../../../connect/data/value.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { type PostgresOptions, PostgresServer } from "../postgres.ts";
import { connectionConfig } from "./connection_config.ts";
import { type Committed, SourceRun } from "./source_run.ts";

const RESET = `
  SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
  DROP PUBLICATION IF EXISTS dbz_publication; ALTER ROLE postgres RESET ALL;
  DROP SCHEMA public CASCADE; CREATE SCHEMA public;
  CREATE TABLE t (id int PRIMARY KEY, v text)`;

export class CdcDatabase implements AsyncDisposable {
  private constructor(readonly server: PostgresServer, private connection: PostgresConnection) {}

  static async start(options?: PostgresOptions): Promise<CdcDatabase> {
    const server = await PostgresServer.start(options);
    return new CdcDatabase(server, await server.connect());
  }

  /** Runs a step with no slot or publication, and with the empty table `t (id, v)`. */
  step(t: Deno.TestContext, name: string, fn: () => Promise<void>): Promise<boolean> {
    return t.step(name, async () => {
      await this.untilSlotsAreIdle();
      await this.sql(RESET);
      await fn();
    });
  }

  /** Returns the first column of the last statement's rows. */
  async sql(sql: string): Promise<(string | null)[]> {
    return (await this.connection.query(sql)).rows.map((row) => Object.values(row)[0]);
  }

  /** Polls a query that returns one boolean. */
  until(condition: string): Promise<void> {
    const holds = async () => (await this.sql(condition))[0] === "t";
    return waitUntil(holds, condition, { intervalMs: 10 });
  }

  untilSlotsAreIdle(): Promise<void> {
    return this.until("SELECT count(*) = 0 FROM pg_replication_slots WHERE active");
  }

  config(config: RawConfig = {}): RawConfig {
    return { ...connectionConfig(this.server), "topic.prefix": "shop", ...config };
  }

  run(config?: RawConfig, committed?: Committed): SourceRun {
    return new SourceRun(this.config(config), committed);
  }

  /** Runs the source until its snapshot is complete, and stops it. */
  async initialize(config?: RawConfig): Promise<Committed> {
    await using run = this.run(config);
    await run.untilStreaming();
    return run.committed;
  }

  /** Starts the server after `stop` or `crash`. */
  async restart(): Promise<void> {
    await this.connection.close();
    await this.server.restart();
    this.connection = await this.server.connect();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.connection.close();
    await this.server[Symbol.asyncDispose]();
  }
}

/** Returns a nested field of a record's value, such as `after.id`. */
export function field(record: ConnectRecord, path: string): Value {
  return path.split(".").reduce((value, name) => (value as Struct).get(name), record.value);
}

/** Describes a record by its operation and row, such as `c 1 a`. */
export function summary(record: ConnectRecord): string {
  if (record.value === null) return "tombstone";
  if (!record.topic.includes(".public.")) return record.topic;
  const row = field(record, "after") ?? field(record, "before");
  const values = row instanceof Struct ? row.values.filter((value) => value !== null) : [];
  return [field(record, "op"), ...values].join(" ");
}
