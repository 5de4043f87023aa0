import { assertEquals } from "../../../lib/testing/assert.ts";
import { CdcDatabase } from "../../support/connect/cdc/cdc_database.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { postgresTest } from "../../support/connect/postgres.ts";

const ROWS = 3000;

postgresTest(
  "PostgreSQL source: a table reaches its topic once, although the worker is killed",
  async () => {
    await using db = await CdcDatabase.start();
    await using connect = await ConnectNode.start();
    await db.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (0)");
    await connect.api.put(
      "orders",
      db.config({
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "value.converter": "JsonConverter",
        "value.converter.schemas.enable": "false",
      }),
    );
    await connect.waitForValues("shop.public.orders", 1);
    await db.sql(`INSERT INTO orders SELECT generate_series(1, ${ROWS})`);
    await connect.waitForValues("shop.public.orders", 2);
    Deno.kill(connect.workerPid("orders"), "SIGKILL");
    await db.sql("DELETE FROM orders WHERE id = 0");

    const values = await connect.waitForValues("shop.public.orders", ROWS + 3);
    const events = values.map((value) => value && JSON.parse(value))
      .map((event) => event && `${event.op} ${(event.after ?? event.before).id}`);
    const inserts = Array.from({ length: ROWS }, (_, i) => `c ${i + 1}`);
    assertEquals(events, ["r 0", ...inserts, "d 0", null]);
  },
);

postgresTest(
  "PostgreSQL source: a pause closes all connections, and survives a restart of the server",
  async () => {
    await using db = await CdcDatabase.start();
    await using connect = await ConnectNode.start();
    await db.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (0)");
    await connect.api.put("orders", db.config({ "connector.class": "PostgresConnector" }));
    await connect.waitForValues("shop.public.orders", 1);
    await connect.api.call("PUT", "/connectors/orders/pause");
    await connect.api.waitForTask("orders", "PAUSED");
    await db.until("SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name ~ '^Takhin'");
    await db.sql("INSERT INTO orders VALUES (1)");
    await db.server.stop();
    await db.restart();
    await connect.api.call("PUT", "/connectors/orders/resume");

    const values = await connect.waitForValues("shop.public.orders", 2);
    assertEquals(values.map((value) => JSON.parse(value!).payload.after.id), [0, 1]);
  },
);
