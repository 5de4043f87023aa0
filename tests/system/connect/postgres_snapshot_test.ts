import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { CdcDatabase } from "../../support/connect/cdc/cdc_database.ts";
import { ConnectNode } from "../../support/connect/connect_node.ts";
import { postgresTest } from "../../support/connect/postgres.ts";

postgresTest(
  "PostgreSQL source: a request and an offset reset each replace a compacted topic's rows",
  async () => {
    await using db = await CdcDatabase.start();
    await using connect = await ConnectNode.start();
    const { api } = connect;
    const untilProblems = (codes: string) =>
      waitUntil(
        async () => {
          const { tasks: [task] } = await api.status("s");
          return (task?.problems ?? []).map(({ code }) => code).join() === codes;
        },
        `the problems [${codes}]`,
        { intervalMs: 50 },
      );
    await db.sql("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)");
    await api.put(
      "s",
      db.config({
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "value.converter": "JsonConverter",
        "value.converter.schemas.enable": "false",
        "topic.creation.default.partitions": "1",
        "topic.creation.default.replication.factor": "1",
        "topic.creation.default.cleanup.policy": "compact",
        "skipped.operations": "none",
        "status.update.interval.ms": "20",
      }),
    );
    await connect.waitForValues("shop.public.t", 1);
    await db.sql("ALTER TABLE t ADD c int DEFAULT 1");
    await untilProblems("column_changed");
    await api.call("POST", "/connectors/s/snapshots", { tables: ["public.t"] });
    await connect.waitForValues("shop.public.t", 3);
    await untilProblems("");
    const { offsets } = await api.call<{ offsets: { partition: unknown }[] }>(
      "GET",
      "/connectors/s/offsets",
    );
    assertEquals(offsets.map(({ partition }) => partition), [{ server: "shop" }]);

    await api.call("PUT", "/connectors/s/stop");
    await api.call("DELETE", "/connectors/s/offsets");
    await db.sql("DELETE FROM t");
    await api.call("PUT", "/connectors/s/resume");
    const values = await connect.waitForValues("shop.public.t", 6);
    assertEquals(values.map((value) => value && JSON.parse(value).op), [
      "r",
      "t",
      "r",
      "d",
      null,
      "t",
    ]);
  },
);
