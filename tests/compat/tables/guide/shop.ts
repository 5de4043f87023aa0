/** The pipeline of docs/connect/iceberg-sink.md. Only addresses, keys and the commit interval differ. */
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";
import type { SourceOffset } from "../../../../connect/data/record.ts";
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

/** The format of `interval.handling.mode=string`. */
const ISO_INTERVAL = `'"P"FMYYYY"Y"FMMM"M"FMDD"DT"FMHH24"H"FMMI"M"FMSS"S"'`;
const PARTITIONS = `PARTITION BY RANGE (id);
  CREATE TABLE customers_1 PARTITION OF customers FOR VALUES FROM (0) TO (10);
  CREATE TABLE customers_2 PARTITION OF customers FOR VALUES FROM (10) TO (200) PARTITION BY RANGE (id);
  CREATE TABLE customers_2_1 PARTITION OF customers_2 DEFAULT`;

const createTable = (table: string): string => `
  CREATE TABLE ${table} (id int PRIMARY KEY, amount numeric(12, 2) DEFAULT 1, body text,
    paid boolean DEFAULT false, created timestamp DEFAULT clock_timestamp(),
    term interval DEFAULT '1 month 2 days 3 hours') ${table === "customers" ? PARTITIONS : ""};
  ALTER TABLE ${table} ALTER body SET STORAGE EXTERNAL;
  INSERT INTO ${table} SELECT id, id, repeat('toast', 500) FROM generate_series(0, ${KEYS}) id`;

function randomWrite(random: SeededRandom): string {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
  const table = pick(TABLES);
  const id = random.below(KEYS);
  const other = random.below(KEYS);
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
    public database: PostgresConnection,
    readonly duckDb: TableReader,
    private readonly random: SeededRandom,
    private readonly resources: AsyncDisposableStack,
  ) {}

  static async start(
    node: OperatedNode,
    lake: Lakehouse,
    random: SeededRandom,
    version?: string,
  ): Promise<Shop> {
    await using resources = new AsyncDisposableStack();
    const postgres = resources.use(await PostgresServer.start({ version }));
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
      .replace('"topics.regex"', '"iceberg.control.commit.interval-ms": "1000", $&')
      .replace('"5432"', `"${this.postgres.port}"`)
      .replace("http://localhost:8181", catalogUrl)
      .replace("localhost:9000", new URL(s3.endpoint).host)
      .replace("S3_KEY", s3.accessKeyId)
      .replace("S3_SECRET", s3.secretAccessKey);
  }

  async followGuide(): Promise<void> {
    await this.database.query(this.block("1."));
    for (const partition of ["customers_1", "customers_2_1"]) {
      await this.database.query(`ALTER TABLE ${partition} REPLICA IDENTITY FULL`);
    }
    await this.node.shell(this.block("2."));
    await this.waitForTables();
    const sql = this.block("3.");
    await this.duckDb.sql(sql);
    await this.duckDb.sql(sql.slice(sql.indexOf("CREATE VIEW")).replaceAll("orders", "customers"));
  }

  /** Runs the first SQL statement in the remedy of the source's problem. */
  async runRemedy(code: string, table: string): Promise<void> {
    const { remedy } = await this.node.waitForProblem(SOURCE, code, `public.${table}`);
    await this.database.query(remedy.split("`")[1]);
  }

  /** Follows the steps in docs/connect/postgres-source-details.md. */
  async upgrade(): Promise<void> {
    const { node, postgres } = this;
    const offset = async () =>
      (await node.api.call<{ offsets: SourceOffset[] }>("GET", `/connectors/${SOURCE}/offsets`))
        .offsets[0].offset!;
    const next = "CHECKPOINT; SELECT txid_snapshot_xmax(txid_current_snapshot()) AS xid";
    await node.waitFor(
      SOURCE,
      "drained_xid",
      async () =>
        (await this.database.query(next)).rows[0].xid === String((await offset()).drained_xid),
    );
    const isConfirmed = `SELECT FROM pg_replication_slots WHERE confirmed_flush_lsn - '0/0' >= ${
      (await offset()).lsn
    }`;
    await node.waitFor(
      SOURCE,
      "the slot",
      async () => (await this.database.query(isConfirmed)).rowCount > 0,
    );
    await node.shell(`takhin connector stop ${SOURCE} --wait`);
    await this.database.close();
    await postgres.stop();
    const old = await offset();
    requireSame(String(old.drained_xid), String(await postgres.nextXid()), "drained_xid");
    await postgres.upgrade();
    await postgres.restart();
    this.database = this.resources.use(await postgres.connect("shop"));
    await node.shell(`takhin connector resume ${SOURCE}`);
    await node.waitFor(
      SOURCE,
      "system_id",
      async () => (await offset()).system_id !== old.system_id,
    );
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
    const texts = names.map((name) =>
      name === "term" ? `to_char(term, ${ISO_INTERVAL}) AS term` : `${name}::text`
    );
    const { rows } = await this.database.query(`SELECT ${texts} FROM ${table}`);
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
