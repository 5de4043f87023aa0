/** The pipeline of docs/connect/iceberg-sink.md. Only addresses, keys and the commit interval are replaced. */
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";
import type { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { WaitTimeoutError } from "../../../../lib/testing/wait.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import type { TableReader } from "../../../support/connect/iceberg/readers.ts";
import { PostgresServer } from "../../../support/connect/postgres.ts";
import { requireSame } from "../../report.ts";
import type { OperatedNode } from "../operated_node.ts";

export const SOURCE = "lake-source";
export const SINK = "lake-sink";

const GUIDE = new URL("../../../../docs/connect/iceberg-sink.md", import.meta.url);
const TABLES = ["orders", "customers"];
/** Random writes use the keys below this. */
const KEYS = 24;
const WRITES_PER_ROUND = 60;

const createTable = (table: string): string => `
  CREATE TABLE ${table} (id int PRIMARY KEY, amount numeric(12, 2) DEFAULT 1, body text,
    paid boolean DEFAULT false, created timestamp DEFAULT clock_timestamp());
  ALTER TABLE ${table} ALTER body SET STORAGE EXTERNAL;
  INSERT INTO ${table} SELECT id, id, repeat('toast', 500) FROM generate_series(0, ${KEYS}) id`;

function randomWrite(random: SeededRandom): string {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
  const table = pick(TABLES);
  const [id, other] = [random.below(KEYS), random.below(KEYS)];
  const amount = pick(["NULL", random.below(100_000) / 100]);
  const insert =
    `INSERT INTO ${table} VALUES (${id}, ${amount}, repeat('${other}', 2500)) ON CONFLICT DO NOTHING`;
  return pick([
    insert,
    `DELETE FROM ${table} WHERE id = ${id}`,
    `DELETE FROM ${table} WHERE id = ${id}; ${insert}`,
    `UPDATE ${table} SET amount = ${amount} WHERE id IN (${id}, ${other})`,
    `DELETE FROM ${table} WHERE id = ${other}; UPDATE ${table} SET id = ${other} WHERE id = ${id}`,
  ]);
}

const linesOf = (rows: readonly object[]): string =>
  rows.map((row) => JSON.stringify(row)).sort().join("\n");

export class Shop implements AsyncDisposable {
  private constructor(
    readonly node: OperatedNode,
    readonly lake: Lakehouse,
    readonly postgres: PostgresServer,
    readonly database: PostgresConnection,
    readonly duckDb: TableReader,
    private readonly random: SeededRandom,
    private readonly resources: AsyncDisposableStack,
  ) {}

  static async start(node: OperatedNode, lake: Lakehouse, random: SeededRandom): Promise<Shop> {
    await using resources = new AsyncDisposableStack();
    const postgres = resources.use(await PostgresServer.start());
    await using administrator = await postgres.connect();
    await administrator.query("CREATE DATABASE shop");
    const database = resources.use(await postgres.connect("shop"));
    for (const table of TABLES) await database.query(createTable(table));
    const duckDb = resources.use(await lake.startReader("DuckDB", { attaches: false }));
    return new Shop(node, lake, postgres, database, duckDb, random, resources.move());
  }

  /** Returns a code block after the start of a heading. */
  block(heading: string, index = 0): string {
    const { catalogUrl, s3 } = this.lake;
    const section = Deno.readTextFileSync(GUIDE).split(`\n## ${heading}`)[1];
    return [...section.matchAll(/```\w+\n([^`]*)/g)][index][1]
      .replace('"60000"', '"1000"')
      .replace('"5432"', `"${this.postgres.port}"`)
      .replace("http://localhost:8181", catalogUrl)
      .replace("localhost:9000", new URL(s3.endpoint).host)
      .replace("S3_KEY", s3.accessKeyId)
      .replace("S3_SECRET", s3.secretAccessKey);
  }

  async followGuide(): Promise<void> {
    await this.database.query(this.block("1."));
    await this.node.shell(this.block("2."));
    await this.waitForTables();
    const sql = this.block("3.");
    await this.duckDb.sql(sql);
    await this.duckDb.sql(sql.slice(sql.indexOf("CREATE VIEW")).replaceAll("orders", "customers"));
  }

  async waitForTables(): Promise<void> {
    for (const table of TABLES) {
      const url = `${this.lake.catalogUrl}/v1/namespaces/shop/tables/${table}`;
      await this.node.waitFor(
        SINK,
        `the table ${table}`,
        async () => (await fetch(url, { method: "HEAD" })).ok,
      );
    }
  }

  async write(): Promise<void> {
    for (let i = 0; i < WRITES_PER_ROUND; i++) await this.database.query(randomWrite(this.random));
  }

  async verifyViews(): Promise<void> {
    for (const table of TABLES) await this.verifyView(table);
  }

  /** Waits until each view equals its table, and neither connector has a problem. */
  async verify(): Promise<void> {
    await this.verifyViews();
    for (const connector of [SOURCE, SINK]) await this.node.waitUntilHealthy(connector);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }

  private async verifyView(table: string): Promise<void> {
    const { rows: columns } = await this.database.query(
      `SELECT column_name AS name FROM information_schema.columns WHERE table_name = '${table}'`,
    );
    const names = columns.map(({ name }) => name!);
    const { rows } = await this.database.query(
      `SELECT ${names.map((name) => `${name}::text`)} FROM ${table}`,
    );
    const expected = linesOf(rows);
    let actual = "";
    try {
      await this.node.waitFor(SINK, `the view ${table}`, async () => {
        await this.node.waitUntilDrained(SINK, `lake.public.${table}`);
        const viewed = await this.duckDb.sql(`SELECT COLUMNS(*)::VARCHAR FROM ${table}`);
        actual = linesOf(
          viewed.map((row) => Object.fromEntries(names.map((name) => [name, row[name]]))),
        );
        return actual === expected;
      });
    } catch (error) {
      if (error instanceof WaitTimeoutError) requireSame(actual, expected, error.message);
      throw error;
    }
  }
}
