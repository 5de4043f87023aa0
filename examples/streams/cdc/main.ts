/** Starts PostgreSQL, Takhin, two connectors and the topology, changes some orders, and cleans up. */
import { setTimeout as sleep } from "node:timers/promises";
import { startBroker } from "../../../mod.ts";
import { sink, source } from "./connectors.ts";
import { startPostgres } from "./postgres.ts";
import { changes, topology } from "./topology.ts";

const POLL_INTERVAL_MS = 100;
const TIMEOUT_MS = 60_000;

const TABLES = `
  CREATE TABLE orders (
    id int PRIMARY KEY, country text NOT NULL, cents int NOT NULL, placed_at timestamptz NOT NULL);
  CREATE TABLE hourly_revenue (
    country text, hour timestamptz, orders bigint, cents bigint, PRIMARY KEY (country, hour));
  INSERT INTO orders VALUES
    (1, 'NZ', 500, '2025-01-06 09:10'), (2, 'NZ', 250, '2025-01-06 09:40'),
    (3, 'DE', 900, '2025-01-06 09:55')`;

const CHANGES = [
  "INSERT INTO orders VALUES (4, 'NZ', 300, '2025-01-06 10:05')",
  "UPDATE orders SET country = 'DE' WHERE id = 2",
  "DELETE FROM orders WHERE id = 3",
];

const RESULT = "SELECT * FROM hourly_revenue WHERE orders > 0 ORDER BY hour, country";
const EXPECTED = `
  SELECT country, date_trunc('hour', placed_at) AS hour, count(*) AS orders, sum(cents) AS cents
  FROM orders GROUP BY hour, country ORDER BY hour, country`;

// After Ctrl-C, the next wait throws, so that `await using` still cleans up.
const stopping = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => stopping.abort(new Error(`Stopped by ${signal}`)));
}

await using postgres = await startPostgres();
await postgres.sql(TABLES);

await using broker = await startBroker({
  temporary: true,
  config: { "takhin.http.address": "127.0.0.1:0", "group.initial.rebalance.delay.ms": "0" },
});

async function post(path: string, body: object): Promise<void> {
  const response = await fetch(broker.httpUrl + path, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${path} failed with status ${response.status}: ${text}`);
}

// A topology does not start without its source topics.
await post("/api/v1/topics", { name: changes.name });
await using app = await topology.start({ bootstrapServers: broker.bootstrapServers });
app.finished.catch((error) => stopping.abort(error));
await post("/connect/connectors", source(postgres));
await post("/connect/connectors", sink(postgres));

/** Prints the sink's table once it has the totals that PostgreSQL computes from the orders. */
async function printRevenue(): Promise<void> {
  const expected = await postgres.sql(EXPECTED);
  const deadline = Date.now() + TIMEOUT_MS;
  for (;;) {
    stopping.signal.throwIfAborted();
    const result = await postgres.sql(RESULT);
    if (result === expected) return console.log(result.trimEnd());
    if (Date.now() > deadline) throw new Error(`Expected\n${expected}but the sink has\n${result}`);
    await sleep(POLL_INTERVAL_MS);
  }
}

console.log("hourly_revenue after the snapshot:");
await printRevenue();

console.log(`\n${CHANGES.join("\n")}\n`);
for (const statement of CHANGES) await postgres.sql(statement);
console.log("hourly_revenue after these changes:");
await printRevenue();
