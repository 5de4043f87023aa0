/** In the guide's pipeline, a problem of `orders` does not stop `customers`, and its remedy works. */
import type { TaskProblem } from "../../../../connect/data/task_problem.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";
import { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { POSTGRES_SKIP_REASON } from "../../../support/connect/postgres.ts";
import type { Report } from "../../report.ts";
import { Shop, SINK, SOURCE } from "../guide/shop.ts";
import { OperatedNode } from "../operated_node.ts";
import { CommitProxy } from "./commit_proxy.ts";

/** Waits for the problem, and for a later change of the other table. */
async function requirePause({ node, database, duckDb }: Shop, code: string): Promise<TaskProblem> {
  // The status first lists the retries that precede the pause, with the same code.
  const problem = await node.waitFor(SINK, "a paused partition", async () => {
    const first = await node.waitForProblem(SINK, code, "shop.orders");
    return first.cause.includes("lake.public.orders-") && first;
  });
  const body = crypto.randomUUID();
  await database.query(`UPDATE customers SET body = '${body}'`);
  const query = `FROM customers WHERE body = '${body}'`;
  await node.waitFor(SINK, "the other table", async () => (await duckDb.sql(query)).length > 0);
  await node.waitUntilDrained(SINK, "lake.public.customers");
  return problem;
}

/** The update reaches every partition before the source's snapshot does. */
async function changeBusyColumn(shop: Shop, column: string, type: string): Promise<void> {
  await shop.database.query(`ALTER TABLE orders ALTER ${column} TYPE ${type};
    INSERT INTO orders (id) SELECT max(id) + generate_series(1, 30) FROM orders`);
  await requirePause(shop, "schema_incompatible");
  Deno.kill(shop.node.workerPid(SINK), "SIGKILL");
  await requirePause(shop, "schema_incompatible");
  const spark = await shop.lake.reader("Spark");
  for (const row of ["before", "after"]) {
    await spark.sql(`ALTER TABLE lake.shop.orders RENAME COLUMN ${row}.${column} TO ${column}_old`);
  }
}

const STEPS: Readonly<Record<string, (shop: Shop) => Promise<unknown>>> = {
  async "the first snapshot"(shop) {
    await shop.database.query(`ALTER TABLE orders ADD due timestamptz,
      ADD fee numeric(8, 2) DEFAULT 1.25, ADD tax numeric(8, 2) DEFAULT 2.5,
      ADD size integer DEFAULT 3, ADD weight integer DEFAULT 4`);
    await shop.followGuide();
  },

  "a larger scale before a refill": ({ database }) =>
    database.query("ALTER TABLE orders ALTER fee TYPE numeric(12, 4)"),

  async "integer to text before a snapshot"({ node, database, duckDb }) {
    await database.query("ALTER TABLE orders ALTER size TYPE text");
    // The view's text is the same for both types.
    await node.waitFor(SINK, "the new column", async () => {
      const columns = await duckDb.sql("DESCRIBE orders");
      return columns.some(({ column_name }) => column_name === "size_old");
    });
  },

  "a larger scale of a busy table": (shop) => changeBusyColumn(shop, "tax", "numeric(12, 4)"),

  "integer to text in a busy table": (shop) => changeBusyColumn(shop, "weight", "text"),

  async "denied commits"(shop) {
    const { node, lake } = shop;
    let isDenied = true;
    await using catalog = await CommitProxy.start(lake.catalogUrl, ({ step, path, fail }) => {
      const denies = isDenied && step === "catalog commit" && path.endsWith("/orders");
      if (denies) fail(403);
      return denies;
    });
    const config = await node.api.call<ConnectorConfig>("GET", `/connectors/${SINK}/config`);
    await node.api.put(SINK, { ...config, "iceberg.catalog.uri": catalog.url });
    await node.waitFor(SINK, "a denied commit", async () => {
      await shop.write();
      const { tasks: [task] } = await node.api.status(SINK);
      return task?.problems?.some(({ cause }) => cause.includes("Paused"));
    });
    await requirePause(shop, "table_unavailable");
    isDenied = false;
    await shop.verify();
    await node.api.put(SINK, config);
  },

  async "a partitioned table"(shop) {
    const spark = await shop.lake.reader("Spark");
    await spark.sql("ALTER TABLE lake.shop.orders ADD PARTITION FIELD op");
    await shop.write();
    await requirePause(shop, "table_unwritable");
    await spark.sql("ALTER TABLE lake.shop.orders DROP PARTITION FIELD op");
  },

  async "an infinite timestamp"(shop) {
    const { node, database } = shop;
    await database.query("INSERT INTO orders (id, due) VALUES (-1, 'infinity')");
    const { remedy } = await requirePause(shop, "record_rejected");
    await database.query("UPDATE orders SET due = NULL, fee = 7 WHERE id = -1");
    const config = await node.api.call<ConnectorConfig>("GET", `/connectors/${SINK}/config`);
    await node.api.put(SINK, { ...config, "errors.tolerance": "all" });
    await node.waitForProblem(SINK, "records_skipped");
    await node.waitUntilDrained(SINK, "lake.public.orders");
    await node.api.put(SINK, config);
    const [snapshot] = /takhin connector snapshot[^`]*/.exec(remedy)!;
    await node.shell(snapshot.replace("SOURCE", SOURCE).replace("TABLE", "public.orders"));
  },
};

export async function checkIsolation(report: Report): Promise<void> {
  const title = "one table's problem with PostgreSQL";
  if (report.isSmall) return report.notRun(title);
  if (POSTGRES_SKIP_REASON !== null) return report.skip(title, POSTGRES_SKIP_REASON);
  // The guide's own checks use the same table names.
  await using lake = await Lakehouse.start();
  await using node = await OperatedNode.start();
  await using shop = await Shop.start(node, lake, new SeededRandom(report.seed));
  for (const [name, step] of Object.entries(STEPS)) {
    const hasPassed = await report.check(`${title}: ${name}`, async () => {
      await step(shop);
      await shop.verify();
      await shop.write();
      await shop.verify();
    });
    if (!hasPassed) return;
  }
}
