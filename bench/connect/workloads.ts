/** The workloads of the `connect` part. Each call measures one runtime once. */
import { waitFor } from "../../lib/testing/wait.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { ProducerProbe } from "../loads/producer_probe.ts";
import {
  atMost,
  below,
  DEBEZIUM,
  type Figure,
  inEveryRound,
  relativeTo,
  type Target,
} from "../results.ts";
import { Capture, jsonConverters, POLL, type Services, TUNING } from "./capture.ts";
import { startMeter, type Usage } from "./meter.ts";
import type { Runtime } from "./runtimes.ts";
import { verifyCopy } from "./table.ts";

export const TRANSACTION_ROWS = 100;
export const STEADY_ROWS_PER_SECOND = 5_000;

const CPU_TARGET = relativeTo("Debezium", "below", 0.5);
const THROUGHPUT_TARGET = relativeTo("Debezium", "above", 1);
const MEMORY_TARGET = inEveryRound(below(200, "under 200 MiB"));

const WITHOUT_SCHEMAS = { ...TUNING, ...jsonConverters(false) };
const WITH_SCHEMAS = { ...TUNING, ...jsonConverters(true) };

export interface Trial {
  readonly services: Services;
  readonly runtime: Runtime;
  readonly rows: number;
  /** The duration of a phase that has no row count. */
  readonly periodMs: number;
  readonly record: (figure: Figure, value: number) => void;
}

function recordTransfer(
  { rows, record }: Trial,
  name: string,
  { runtimeSeconds, brokerSeconds, workerPeakMib }: Usage,
  seconds: number,
  { isCompared = true } = {},
): void {
  const cpu = (label: string, seconds: number, target?: Target) =>
    record({ name: `${name}: ${label}`, unit: "µs/row", target }, seconds * 1e6 / rows);
  const [cpuTarget, target] = isCompared ? [CPU_TARGET, THROUGHPUT_TARGET] : [];
  cpu("CPU of Connect", runtimeSeconds, cpuTarget);
  cpu("CPU of the broker", brokerSeconds);
  cpu("CPU of both", runtimeSeconds + brokerSeconds, cpuTarget);
  record({ name: `${name}: rows`, unit: "1/s", digits: 0, target }, rows / seconds);
  const memory = { unit: "MiB", digits: 0, target: MEMORY_TARGET };
  record({ name: `${name}: worker's peak memory`, ...memory }, workerPeakMib);
}

/** Returns a connector that has read a table with one row, and is streaming. */
async function startStreaming({ services, runtime }: Trial, config = {}): Promise<Capture> {
  const capture = await Capture.create(services, runtime, 1);
  await capture.start(config);
  await capture.catchUp();
  await capture.waitForStreaming();
  return capture;
}

async function measureSnapshot(trial: Trial, capture: Capture, name: string, config = {}) {
  const usage = startMeter(trial.services, trial.runtime);
  await capture.start(config);
  const seconds = await capture.catchUp();
  recordTransfer(trial, name, usage(), seconds);
  await capture.waitForStreaming();
}

export async function snapshotAndStreaming(trial: Trial): Promise<void> {
  const { services, runtime, rows } = trial;
  await using capture = await Capture.create(services, runtime, rows);
  await measureSnapshot(trial, capture, "snapshot", WITHOUT_SCHEMAS);
  await capture.pause();
  const offset = await capture.topic.lastStableOffset();
  // A paused connector already reads some rows.
  const usage = startMeter(services, runtime);
  await capture.insert(rows, TRANSACTION_ROWS);
  await capture.resume();
  const seconds = await capture.catchUp(offset);
  recordTransfer(trial, "streaming", usage(), seconds);
  await capture.finish();
}

/** The sink needs the schemas. It runs only on Takhin. */
export async function schemasAndSink(trial: Trial): Promise<void> {
  await using capture = await Capture.create(trial.services, trial.runtime, trial.rows);
  await measureSnapshot(trial, capture, "snapshot with schemas", WITH_SCHEMAS);
  await capture.finish();
  if (trial.runtime.name !== DEBEZIUM) await measureSink(trial, capture);
}

async function measureSink(trial: Trial, { name, topic }: Capture): Promise<void> {
  const { services, runtime, rows } = trial;
  const { postgres, sql } = services;
  const copy = `${name}_copy`;
  await sql.query(`CREATE TABLE ${copy} (LIKE ${name} INCLUDING ALL)`);
  const usage = startMeter(services, runtime);
  await runtime.api.put(copy, {
    "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
    "connection.url": `jdbc:postgresql://${postgres.host}:${postgres.port}/postgres`,
    "connection.username": postgres.user,
    "connection.password": postgres.password,
    "topics": topic.name,
    "collection.name.format": copy,
    "insert.mode": "upsert",
    "primary.key.mode": "record_key",
    ...jsonConverters(true),
  });
  const waitForRow = (id: number) => {
    const poll = async () => (await sql.query(`SELECT 1 FROM ${copy} WHERE id = ${id}`)).rows[0];
    return waitFor(poll, `row ${id} in ${copy}`, POLL);
  };
  await waitForRow(1);
  const startMs = performance.now();
  await waitForRow(rows);
  const seconds = (performance.now() - startMs) / 1000;
  recordTransfer(trial, "PostgreSQL sink", usage(), seconds, { isCompared: false });
  await runtime.api.delete(copy);
  await verifyCopy(sql, name, copy);
  await sql.query(`DROP TABLE ${copy}`);
}

export async function largeTransaction(trial: Trial): Promise<void> {
  await using capture = await startStreaming(trial, WITHOUT_SCHEMAS);
  const offset = await capture.topic.lastStableOffset();
  const usage = startMeter(trial.services, trial.runtime);
  await capture.insert(trial.rows);
  const seconds = await capture.catchUp(offset);
  recordTransfer(trial, "large transaction", usage(), seconds, { isCompared: false });
  await capture.finish();
}

/** It has no tuning, because a short poll interval would cost Debezium CPU time. */
export async function idle(trial: Trial): Promise<void> {
  const { services, runtime, periodMs, record } = trial;
  await using capture = await startStreaming(trial);
  await sleep(periodMs);
  const usage = startMeter(services, runtime);
  await sleep(periodMs);
  const { runtimeSeconds, brokerSeconds, workerPeakMib } = usage();
  const percent = (seconds: number) => seconds * 1000 / periodMs * 100;
  record({ name: "idle: CPU of Connect", unit: "% of a core" }, percent(runtimeSeconds));
  record({ name: "idle: CPU of the broker", unit: "% of a core" }, percent(brokerSeconds));
  record({ name: "idle: worker's memory", unit: "MiB", digits: 0 }, workerPeakMib);
  await capture.finish();
}

async function insertSteadily(capture: Capture, periodMs: number): Promise<void> {
  const intervalMs = TRANSACTION_ROWS * 1000 / STEADY_ROWS_PER_SECOND;
  const startMs = performance.now();
  for (let dueMs = 0; dueMs < periodMs; dueMs += intervalMs) {
    await sleep(Math.max(0, startMs + dueMs - performance.now()));
    await capture.insert(TRANSACTION_ROWS);
  }
}

export async function producerLatency(trial: Trial): Promise<void> {
  const { services, runtime, rows, periodMs, record } = trial;
  await using capture = await Capture.create(services, runtime, rows);
  await using probe = await ProducerProbe.start(services.broker);
  const alone = await probe.during(() => sleep(periodMs));
  const p99 = { unit: "ms", digits: 2 };
  record({ name: "producer alone: p99", ...p99 }, alone.p99Ms);
  const during = async (phase: string, work: () => Promise<unknown>) => {
    const { p99Ms, maxMs } = await probe.during(work);
    const name = `producer during ${phase}`;
    record({ name: `${name}: p99`, ...p99 }, p99Ms);
    const ratio = { unit: "x", digits: 2, target: atMost(2) };
    record({ name: `${name}: p99 / alone`, ...ratio }, p99Ms / alone.p99Ms);
    record({ name: `${name}: max`, unit: "ms", target: inEveryRound(atMost(100)) }, maxMs);
  };
  await during("a snapshot", async () => {
    await capture.start(WITHOUT_SCHEMAS);
    await capture.catchUp();
  });
  await capture.waitForStreaming();
  await during("steady streaming", () => insertSteadily(capture, periodMs));
  await capture.catchUp();
  await capture.finish();
}
