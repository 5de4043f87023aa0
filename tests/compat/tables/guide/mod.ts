/** The views of docs/connect/iceberg-sink.md equal their source tables. Each topic has several partitions. */
import { deleteTopics } from "../../../../client/admin/topics.ts";
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";
import { resetCommands } from "../../../../connect/data/restore.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { POSTGRES_SKIP_REASON } from "../../../support/connect/postgres.ts";
import { type Report, requireSame } from "../../report.ts";
import { OperatedNode } from "../operated_node.ts";
import { Shop, SINK, SOURCE } from "./shop.ts";

type Steps = Readonly<Record<string, (shop: Shop) => Promise<unknown>>>;

const takeSnapshot = (shop: Shop): Promise<void> => shop.node.shell(shop.block("Replay", 1));

async function isBlocking(session: PostgresConnection): Promise<boolean> {
  const waiters = "SELECT FROM pg_locks WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid))";
  return (await session.query(waiters)).rowCount > 0;
}

/** The insert is logged before the delete that it waits for, so an order by LSN would lose the row. */
async function insertDuringDelete(shop: Shop): Promise<void> {
  await using other = await shop.postgres.connect("shop");
  await shop.database.query("BEGIN; INSERT INTO orders VALUES (100, 1)");
  await Promise.all([
    other.query("INSERT INTO orders VALUES (100, 2)"),
    shop.node.waitFor(SOURCE, "the insert to wait", () => isBlocking(shop.database))
      .then(() => shop.database.query("DELETE FROM orders WHERE id = 100; COMMIT")),
  ]);
}

/**
 * A new slot waits for several generations of transactions. One is always open here, so the last one writes before
 * the snapshot's LSN, and commits after it.
 */
async function updateAcrossSnapshot(shop: Shop): Promise<void> {
  await using other = await shop.postgres.connect("shop");
  let open = { session: shop.database, id: 100 };
  let idle = { session: other, id: 102 };
  let isComplete = false;
  const update = ({ session, id }: typeof open) =>
    session.query(`BEGIN; UPDATE orders SET amount = amount + 1 WHERE id = ${id}`);
  await update(open);
  await Promise.all([
    takeSnapshot(shop).finally(() => isComplete = true),
    shop.node.waitFor(SOURCE, "the snapshot", async () => {
      if (await isBlocking(open.session)) {
        await update(idle);
        await open.session.query("COMMIT");
        [open, idle] = [idle, open];
      }
      return isComplete;
    }),
  ]);
  await open.session.query("COMMIT");
}

const ROUTINE: Steps = {
  "the first snapshot": (shop) => shop.followGuide(),

  async "a truncate, an added column and overlapping transactions"(shop) {
    // On one table, both would look like a rewrite, whose snapshot could hide a wrong order.
    await shop.database.query(`
      INSERT INTO orders VALUES (101); TRUNCATE orders; INSERT INTO orders VALUES (102), (103);
      ALTER TABLE customers ADD note text; INSERT INTO customers (id, note) VALUES (103, 'new')`);
    await insertDuringDelete(shop);
  },
};

/** The incidents start on this version, whose changes omit generated columns, and then upgrade it. */
const OLD_VERSION = "17.10";

const SPARK_MAINTENANCE = [
  "rewrite_data_files('shop.orders')",
  "rewrite_manifests('shop.orders')",
  "expire_snapshots('shop.orders')",
  "remove_orphan_files(table => 'shop.orders', prefix_listing => true)",
];

const addGeneratedColumn = ({ database }: Shop, name: string): Promise<unknown> =>
  database.query(`ALTER TABLE orders ADD ${name} int GENERATED ALWAYS AS (id * 2) STORED`);

const INCIDENTS: Steps = {
  async "a generated column that the task reports, until it is dropped"(shop) {
    await addGeneratedColumn(shop, "omitted");
    await shop.node.waitForProblem(SOURCE, "column_omitted", "public.orders");
    await shop.database.query("ALTER TABLE orders DROP omitted");
  },

  async "pg_upgrade, without a snapshot"(shop) {
    const snapshotRows = async () =>
      JSON.stringify(
        await shop.duckDb.sql(`SELECT count(*)::VARCHAR FROM (SELECT op FROM lake.shop.orders
          UNION ALL SELECT op FROM lake.shop.customers) WHERE op = 'r'`),
      );
    await takeSnapshot(shop);
    await shop.verify();
    const before = await snapshotRows();
    await shop.upgrade();
    await shop.write();
    await shop.verify();
    requireSame(await snapshotRows(), before, "the number of snapshot rows");
  },

  async "a generated column that the remedy publishes"(shop) {
    await addGeneratedColumn(shop, "doubled");
    await shop.runRemedy("column_omitted", "orders");
  },

  async "a new partition with a large value"(shop) {
    await shop.database.query(`CREATE TABLE customers_3 PARTITION OF customers DEFAULT;
      INSERT INTO customers VALUES (200, 1, repeat('toast', 1200))`);
    await shop.runRemedy("partition_identity", "customers_3");
    await shop.database.query("UPDATE customers SET amount = 2 WHERE id = 200");
  },

  "a column with a default": ({ database }) =>
    database.query("ALTER TABLE customers ADD tier int NOT NULL DEFAULT 3"),

  "a renamed column": ({ database }) =>
    database.query("ALTER TABLE customers RENAME note TO remark"),

  "a repeated snapshot during a transaction": updateAcrossSnapshot,

  async "an interrupted snapshot"(shop) {
    const { node, database, duckDb } = shop;
    await database.query("INSERT INTO orders SELECT generate_series(1000, 3000)");
    await shop.verify();
    // The source reads this query in place of the second table, and blocks after the rows of the first.
    const config = await node.api.call<ConnectorConfig>("GET", `/connectors/${SOURCE}/config`);
    await node.api.put(SOURCE, {
      ...config,
      "snapshot.select.statement.overrides": "public.customers",
      "snapshot.select.statement.overrides.public.customers":
        "SELECT c.* FROM customers c, pg_advisory_lock_shared(1)",
    });
    await database.query("SELECT pg_advisory_lock(1)");
    await node.shell(
      `takhin connector snapshot ${SOURCE} --table public.orders --table public.customers`,
    );
    const sent = "FROM lake.shop.orders WHERE op = 'r' AND after.id = 1000";
    await node.waitFor(
      SINK,
      "a part of the snapshot",
      async () => (await duckDb.sql(sent)).length > 0,
    );
    await database.query("DELETE FROM orders WHERE id > 1000");
    Deno.kill(node.workerPid(SOURCE), "SIGKILL");
    await node.api.put(SOURCE, config);
    await database.query("SELECT pg_advisory_unlock(1)");
  },

  async "a replay into a dropped table"(shop) {
    await shop.duckDb.sql("DROP TABLE lake.shop.customers");
    await shop.node.shell(shop.block("Replay"));
    await shop.waitForTables();
    await shop.node.waitUntilDrained(SINK, "lake.public.orders");
    await shop.node.resolve(SINK, "replay_skipped", ["shop.orders"]);
  },

  async "a recreated topic that had an unread delete"(shop) {
    const { node, database } = shop;
    await node.shell(`takhin connector stop ${SINK} --wait`);
    await database.query("DELETE FROM orders WHERE id = 102");
    // The delete precedes this snapshot in the old topic.
    await takeSnapshot(shop);
    await node.process.withClient((client) => deleteTopics(client, ["lake.public.orders"]));
    await takeSnapshot(shop);
    await node.shell(`takhin connector resume ${SINK}`);
  },

  async "an input gap that had a delete"(shop) {
    const { node, database } = shop;
    await node.shell(`takhin connector stop ${SINK} --wait`);
    await database.query("DELETE FROM orders WHERE id = 100");
    await takeSnapshot(shop);
    await node.deleteRecords("lake.public.orders");
    await node.shell(`takhin connector resume ${SINK}`);
    const { remedy } = await node.waitForProblem(SINK, "records_skipped");
    const [snapshot] = /takhin connector snapshot[^`]*/.exec(remedy)!;
    await node.shell(snapshot.replace("SOURCE", SOURCE).replace("TABLE", "public.orders"));
  },

  async "a restored cluster, and a reset of the source"(shop) {
    const { node, database } = shop;
    await node.backUp();
    await shop.write();
    await shop.verify();
    await node.restore();
    await node.shell(`takhin connector restart ${SINK}`);
    await database.query("DELETE FROM orders WHERE id = 103");
    await node.follow(resetCommands(SOURCE));
    await shop.write();
    await shop.verifyViews();
    await node.resolve(SINK, "table_ahead_of_topic", ["shop.orders", "shop.customers"]);
  },

  async "Spark's maintenance"(shop) {
    const { node } = shop;
    // The guide requires this, because Spark's rewrite fails if the sink merges the same files first.
    const config = await node.api.call<ConnectorConfig>("GET", `/connectors/${SINK}/config`);
    await node.shell(`takhin connector stop ${SINK} --wait`);
    await node.api.put(SINK, { ...config, "iceberg.tables.maintenance": "none" });
    await node.shell(`takhin connector resume ${SINK}`);
    const spark = await shop.lake.reader("Spark");
    for (const call of SPARK_MAINTENANCE) {
      await shop.write();
      await spark.sql(`CALL lake.system.${call}`);
    }
  },

  async "a changed column type"({ node, database, lake }) {
    // The sink would replace the column itself if the snapshot came first in any partition.
    await database.query(
      "ALTER TABLE customers ALTER paid TYPE text; UPDATE customers SET paid = paid",
    );
    const { remedy } = await node.waitForProblem(SINK, "schema_incompatible");
    const spark = await lake.reader("Spark");
    for (const row of ["before", "after"]) {
      await spark.sql(`ALTER TABLE lake.shop.customers RENAME COLUMN ${row}.paid TO paid_old`);
    }
    await node.follow(remedy);
  },
};

export async function checkGuide(report: Report, lake: Lakehouse): Promise<void> {
  if (POSTGRES_SKIP_REASON !== null) return report.skip("the guide", POSTGRES_SKIP_REASON);
  const { seed, isSmall } = report;
  report.note(`the guide's writes have the seed ${seed}`);
  if (isSmall) report.notRun("the guide's view after incidents");
  await using node = await OperatedNode.start();
  const version = isSmall ? undefined : OLD_VERSION;
  await using shop = await Shop.start(node, lake, new SeededRandom(seed), version);
  for (const [name, step] of Object.entries(isSmall ? ROUTINE : { ...ROUTINE, ...INCIDENTS })) {
    const hasPassed = await report.check(`the guide's view after ${name}`, async () => {
      await step(shop);
      await shop.write();
      await shop.verify();
    });
    if (!hasPassed) return;
  }
}
