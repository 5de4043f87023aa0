/** Compares Takhin's PostgreSQL source with Debezium on Kafka Connect. Both write to the same Takhin node. */
import { POSTGRES_SKIP_REASON, PostgresServer } from "../../tests/support/connect/postgres.ts";
import { HttpNode } from "../http/http_node.ts";
import { PROBE_NOTE } from "../loads/producer_probe.ts";
import {
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaled,
  scaledSeconds,
  selectedLoads,
} from "../parts/part.ts";
import { UnsupportedError } from "../programs.ts";
import { DEBEZIUM, type Figure, KAFKA, Results } from "../results.ts";
import type { Services } from "./capture.ts";
import { type Runtime, startDebezium, takhinRuntime } from "./runtimes.ts";
import { COLUMN_TYPES } from "./table.ts";
import {
  idle,
  largeTransaction,
  producerLatency,
  schemasAndSink,
  snapshotAndStreaming,
  STEADY_ROWS_PER_SECOND,
  TRANSACTION_ROWS,
  type Trial,
} from "./workloads.ts";

const ROWS = 300_000;
const ROWS_WITH_SCHEMAS = 150_000;
const LARGE_TRANSACTION_ROWS = 5_000_000;
const PERIOD_SECONDS = 5;

const POSTGRES_SETTINGS = {
  shared_buffers: "256MB",
  max_wal_size: "8GB",
  wal_sender_timeout: "10min",
};

interface ConnectLoad extends Load {
  readonly measure: (trial: Trial) => Promise<void>;
  readonly rows: number;
  /** Only Debezium gets a warm-up round, because Takhin starts new processes for each connector. */
  readonly isWarmedUp?: true;
  readonly isMeasuredOnce?: true;
  /** Fewer rounds shorten the run if no target depends on Debezium's result (default: all). */
  readonly debeziumRounds?: number;
}

const LOADS: readonly ConnectLoad[] = [
  { name: "snapshot and streaming", measure: snapshotAndStreaming, rows: ROWS, isWarmedUp: true },
  { name: "schemas and sink", measure: schemasAndSink, rows: ROWS_WITH_SCHEMAS, isWarmedUp: true },
  { name: "producer", measure: producerLatency, rows: ROWS, debeziumRounds: 1 },
  { name: "idle", measure: idle, rows: 1, isMeasuredOnce: true },
  {
    name: "large transaction",
    measure: largeTransaction,
    rows: LARGE_TRANSACTION_ROWS,
    isMeasuredOnce: true,
    debeziumRounds: 0,
  },
];

const describe = (context: PartContext) =>
  "Takhin's PostgreSQL source, and Debezium on a Kafka Connect worker, get the same config and " +
  `write to one partition of the same Takhin node. The table has 8 columns (${COLUMN_TYPES}), ` +
  "and the records are JSON without schemas. Each topic is checked to have every row once.\n\n" +
  `- **Workloads.** A snapshot has ${scaled(context, ROWS)} rows, or ` +
  `${scaled(context, ROWS_WITH_SCHEMAS)} with schemas, which Takhin's sink then upserts into ` +
  `another table. Streaming reads a backlog of ${scaled(context, ROWS)} inserts in transactions ` +
  `of ${TRANSACTION_ROWS}. The large transaction has ${scaled(context, LARGE_TRANSACTION_ROWS)} ` +
  "inserts, and runs only on Takhin. It, the idle connector and the producer alongside " +
  "Debezium are measured once.\n" +
  "- **Debezium** runs in one warmed-up JVM with the options of Kafka's start script (2 GiB " +
  "heap), larger batches than the default, and at-least-once delivery. Takhin writes in " +
  "transactions, and starts new processes for each connector.\n" +
  "- **CPU** of a snapshot or sink includes validating and starting the connector. For Takhin, " +
  '"Connect" is all child processes of the node, and "the broker" includes relaying their ' +
  "requests. Rates run from the first record to the last.\n" +
  `- **Latency.** ${PROBE_NOTE} Steady streaming is ${STEADY_ROWS_PER_SECOND} rows per second. ` +
  "PostgreSQL runs on the same cores.";

async function measureLoads(
  context: PartContext,
  services: Services,
  runtimes: readonly Runtime[],
  results: Results,
): Promise<void> {
  const periodMs = scaledSeconds(context, PERIOD_SECONDS) * 1000;
  for (const load of selectedLoads(context, LOADS)) {
    const { measure, rows, isWarmedUp, isMeasuredOnce, debeziumRounds = Infinity } = load;
    const rounds = isMeasuredOnce ? 1 : context.rounds;
    const warmupRounds = isWarmedUp ? context.warmupRounds : 0;
    await inRounds({ rounds, warmupRounds }, runtimes, async (runtime, round, isMeasured) => {
      const isDue = runtime.name === DEBEZIUM ? round - warmupRounds < debeziumRounds : isMeasured;
      if (!isDue) return;
      const record = (figure: Figure, value: number) => {
        if (!isMeasured) return;
        results.record(figure, runtime.name, value);
        console.log(`${runtime.name}, ${figure.name}: ${value.toFixed(2)} ${figure.unit}`);
      };
      await measure({ services, runtime, rows: scaled(context, rows), periodMs, record });
    });
  }
}

export const connect: Part = async (context) => {
  if (POSTGRES_SKIP_REASON !== null) throw new UnsupportedError(POSTGRES_SKIP_REASON);
  const results = new Results("Kafka Connect", describe(context), DEBEZIUM);
  await using postgres = await PostgresServer.start({ settings: POSTGRES_SETTINGS });
  // The runner exits on a signal without unwinding. This does nothing if the server has stopped.
  addEventListener("unload", () => void postgres.crash());
  await using sql = await postgres.connect();
  await using node = await HttpNode.start(context, context.brokers[0]);
  const isCompared = context.brokers.some(({ name }) => name === KAFKA);
  await using debezium = isCompared ? await startDebezium(context, node) : null;
  const runtimes = [takhinRuntime(node), ...debezium === null ? [] : [debezium]];
  const { broker } = node;
  await broker.withClient((client) =>
    measureLoads(context, { broker, client, postgres, sql }, runtimes, results)
  );
  return results;
};
