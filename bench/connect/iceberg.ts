/** Measures the CPU time and memory of the Iceberg sink, with a real catalog and MinIO. */
import { waitFor } from "../../lib/testing/wait.ts";
import { installDuckDb, installIcebergCatalog } from "../../tests/compat/install/tables.ts";
import { Lakehouse } from "../../tests/support/connect/iceberg/lakehouse.ts";
import { type HttpNode, withHttpNodes } from "../http/http_node.ts";
import { type Load, type Part, scaled, selectedLoads } from "../parts/part.ts";
import { atLeast, below, inEveryRound, Results } from "../results.ts";
import { startMeter, type Usage } from "./meter.ts";
import { CONVERTERS, FIELD_TYPES, type Orders, TOPIC, writeOrders } from "./orders.ts";
import { takhinRuntime } from "./runtimes.ts";

const CONNECTOR = "lake";
/** Long enough for the buffer to fill, as it does with the default of five minutes. */
const COMMIT_INTERVAL_MS = 30_000;
const POLL = { intervalMs: 1000, timeoutMs: 3_600_000 };

const RATE = { unit: "1/s", digits: 0, target: atLeast(20_000) };
const MEMORY = { unit: "MiB", digits: 0, target: inEveryRound(below(300, "under 300 MiB")) };

interface IcebergLoad extends Load, Omit<Orders, "tables"> {
  readonly tableCount: number;
}

const LOADS: readonly IcebergLoad[] = [
  { name: "1 million rows", rows: 1_000_000, format: "avro", tableCount: 1 },
  { name: "10 million rows", rows: 10_000_000, format: "avro", tableCount: 1 },
  { name: "100 tables", rows: 1_000_000, format: "avro", tableCount: 100 },
  { name: "JSON with schemas", rows: 1_000_000, format: "json", tableCount: 1 },
];

const NOTE = "A new worker writes a backlog to MinIO, and commits to Apache Iceberg's REST " +
  `catalog every ${
    COMMIT_INTERVAL_MS / 1000
  } seconds. Unless its name says otherwise, a workload ` +
  `has one table and a million Avro records. A record has 12 fields: ${FIELD_TYPES}. DuckDB ` +
  "checks that the tables have every row once. CPU time covers all child processes of the node, " +
  "and includes validating and starting the connector.";

/** Returns 0 if the table does not exist yet. */
async function committedRows({ catalogUrl }: Lakehouse, table: string): Promise<number> {
  const path = `/v1/namespaces/${table.replace(".", "/tables/")}?snapshots=refs`;
  const response = await fetch(catalogUrl + path);
  const { metadata } = await response.json();
  if (response.status === 404) return 0;
  if (!response.ok) throw new Error(`GET ${path} returned ${response.status}`);
  return Number(metadata.snapshots[0]?.summary["total-records"] ?? 0);
}

async function verify(lake: Lakehouse, table: string, rows: number): Promise<void> {
  const reader = await lake.reader("DuckDB");
  const [{ total, ids }] = await reader.sql(
    `SELECT count(*) AS total, count(DISTINCT id) AS ids FROM lake.${table}`,
  );
  if (total === BigInt(rows) && ids === total) return;
  throw new Error(`${table} has ${total} rows with ${ids} IDs, expected ${rows}`);
}

async function measure(lake: Lakehouse, node: HttpNode, orders: Orders): Promise<Usage> {
  const { rows, format, tables } = orders;
  const rowsOf = (index: number) => Math.ceil((rows - index) / tables.length);
  await writeOrders(node, orders);
  const runtime = takhinRuntime(node);
  const meter = startMeter(node, runtime);
  await runtime.api.put(CONNECTOR, {
    ...lake.sinkConfig,
    "topics": TOPIC,
    "value.converter": CONVERTERS[format],
    "iceberg.tables.dynamic-enabled": "true",
    "iceberg.tables.route-field": "destination",
    "iceberg.tables.auto-create-enabled": "true",
    "iceberg.control.commit.interval-ms": String(COMMIT_INTERVAL_MS),
  });
  await runtime.api.waitForTask(CONNECTOR, "RUNNING");
  const workers = runtime.workerPids().join();
  for (const [index, table] of tables.entries()) {
    const isComplete = async () => {
      if (await committedRows(lake, table) >= rowsOf(index)) return true;
      const [{ state, trace }] = (await runtime.api.status(CONNECTOR)).tasks;
      if (state === "FAILED") throw new Error(`the sink failed: ${trace}`);
    };
    await waitFor(isComplete, `all rows in ${table}`, POLL);
  }
  const usage = meter();
  if (runtime.workerPids().join() !== workers) {
    throw new Error("the worker restarted, so its peak memory is unknown");
  }
  for (const [index, table] of tables.entries()) await verify(lake, table, rowsOf(index));
  return usage;
}

export const iceberg: Part = async (context) => {
  const results = new Results("Iceberg sink", NOTE);
  await installIcebergCatalog(console.log);
  await installDuckDb(console.log);
  await using lake = await Lakehouse.start(context.directory);
  let tableNumber = 0;
  for (const load of selectedLoads(context, LOADS)) {
    const { name, format, tableCount } = load;
    const rows = scaled(context, load.rows);
    await withHttpNodes(context, async (node, version) => {
      const tables = Array.from({ length: tableCount }, () => `bench.orders_${++tableNumber}`);
      const usage = await measure(lake, node, { rows, format, tables });
      const rate = rows / usage.runtimeSeconds;
      results.record({ name: `${name}: rows per CPU second`, ...RATE }, version, rate);
      const memory = { name: `${name}: worker's peak memory`, ...MEMORY };
      results.record(memory, version, usage.workerPeakMib);
    });
  }
  return results;
};
