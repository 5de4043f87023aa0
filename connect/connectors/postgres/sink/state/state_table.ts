/**
 * Stores what a connector's tasks must share and keep across restarts, in a table of the target
 * database (ADR 50). The table is created on first use, which most sinks never reach.
 */
import { type PostgresConnection, quoteLiteral } from "../../connection.ts";
import { withLock } from "../transaction.ts";

const NAME = "takhin_sink_state";

/** Another role's table is ignored, because its triggers would run with the sink's privileges. */
const LOCATION = `SELECT relnamespace::regnamespace AS schema FROM pg_catalog.pg_class
  WHERE relname = '${NAME}' AND relkind = 'r' AND relpersistence = 'p'
    AND pg_get_userbyid(relowner) = current_user ORDER BY oid LIMIT 1`;

/** Prefers a schema that the operator has created for it, and then the default schema. */
const WRITABLE_SCHEMA = `SELECT oid::regnamespace AS schema FROM pg_catalog.pg_namespace n
  WHERE has_schema_privilege(oid, 'CREATE') AND has_schema_privilege(oid, 'USAGE')
    AND nspname !~ '^pg_|^information_schema$'
    AND NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE relnamespace = n.oid AND relname = '${NAME}')
  ORDER BY nspname !~ '^takhin', nspname <> current_schema(), oid LIMIT 1`;

export interface StateEntry {
  /** The quoted name of the target table, which need not exist. */
  readonly target: string;
  readonly name: string;
  readonly value: string;
}

export class StateTable {
  /** The entries as of the last `load`. */
  entries: readonly StateEntry[] = [];
  private sql: string | null = null;

  constructor(private readonly database: PostgresConnection, private readonly connector: string) {}

  get exists(): boolean {
    return this.sql !== null;
  }

  async load(): Promise<void> {
    const [location] = (await this.database.query(LOCATION)).rows;
    this.sql = location === undefined ? null : `${location.schema}.${NAME}`;
    this.entries = this.sql === null ? [] : (await this.database.query<StateEntry>(
      `SELECT target, name, value FROM ${this.sql} WHERE connector = $1 ORDER BY target, name`,
      [this.connector],
    )).rows;
  }

  get(target: string, name: string): string | undefined {
    return this.entries.find((entry) => entry.target === target && entry.name === name)?.value;
  }

  /** Returns false if the role cannot create a table. It must be called outside a transaction. */
  async create(): Promise<boolean> {
    if (this.exists) return true;
    await withLock(this.database, NAME, async () => {
      await this.load();
      const [writable] = (await this.database.query(WRITABLE_SCHEMA)).rows;
      if (this.exists || writable === undefined) return;
      await this.database.query(`CREATE TABLE IF NOT EXISTS ${writable.schema}.${NAME} (
        connector text, target text, name text, value text NOT NULL,
        PRIMARY KEY (connector, target, name))`);
      await this.load();
    });
    return this.exists;
  }

  async set({ target, name, value }: StateEntry): Promise<void> {
    await this.database.query(
      `INSERT INTO ${this.sql} VALUES ($1, $2, $3, $4)
       ON CONFLICT (connector, target, name) DO UPDATE SET value = excluded.value`,
      [this.connector, target, name, value],
    );
    await this.load();
  }

  /** Keeps an entry that another task has changed. */
  async delete({ target, name, value }: StateEntry): Promise<void> {
    await this.database.query(
      `DELETE FROM ${this.sql} WHERE (connector, target, name, value) = ($1, $2, $3, $4)`,
      [this.connector, target, name, value],
    );
    await this.load();
  }

  /** Returns the statement that deletes a target's entries whose names have the prefix. */
  deleteStatement(target: string, prefix: string): string {
    return `DELETE FROM ${this.sql ?? NAME} WHERE connector = ${quoteLiteral(this.connector)} ` +
      `AND target = ${quoteLiteral(target)} AND starts_with(name, ${quoteLiteral(prefix)})`;
  }
}
