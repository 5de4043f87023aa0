/** Runs a pipeline under random writes and faults, and then checks its topics and tables. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { PostgresServer } from "../../support/connect/postgres.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { ClusterProcesses } from "../processes.ts";
import { ChangeReader, type SnapshotSpan, topicOf } from "./change_reader.ts";
import { type FaultName, FAULTS, killWorker } from "./faults.ts";
import {
  brokerConfigs,
  type ConnectorName,
  CONNECTORS,
  type Feature,
  Pipeline,
} from "./pipeline.ts";
import { COLUMNS, hasMarkers, SourceWrites, TABLES } from "./source_writes.ts";

export interface HistoryOptions {
  readonly seed: number;
  readonly features: readonly Feature[];
  /** The faults of one step are injected without waiting for the pipeline to recover in between. */
  readonly steps: readonly (readonly (readonly [FaultName, ConnectorName])[])[];
}

/** The timeout exceeds the longest restart backoff plus the timeouts of PostgreSQL and of a transaction. */
const PROGRESS = { intervalMs: 200, timeoutMs: 240_000 };

/** A paused worker holds its slot until `wal_sender_timeout`, and writers deadlock often. */
const SOURCE_SETTINGS = { wal_sender_timeout: "10s", deadlock_timeout: "100ms" };

/** Fails the source at the first row of `documents`, after it has committed rows of `accounts`. */
const FAIL_AT_DOCUMENTS = {
  "transforms": "fail",
  "transforms.fail.type": "org.apache.kafka.connect.transforms.ExtractField$Key",
  "transforms.fail.field": "missing",
  "transforms.fail.predicate": "documents",
  "predicates": "documents",
  "predicates.documents.type": "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
  "predicates.documents.pattern": topicOf("documents"),
};

/** The sink creates the other table. This one records every write that replaces a newer version. */
const SINK_SCHEMA = `
  CREATE TABLE shop_public_accounts (${COLUMNS});
  CREATE TABLE overwrites (id int, newer bigint, older bigint);
  CREATE FUNCTION record_overwrite() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO overwrites VALUES (NEW.id, OLD.version, NEW.version);
    RETURN NULL;
  END $$;
  CREATE TRIGGER overwrites AFTER UPDATE ON shop_public_accounts
    FOR EACH ROW WHEN (NEW.version < OLD.version) EXECUTE FUNCTION record_overwrite()`;

async function query(server: PostgresServer, sql: string) {
  await using connection = await server.connect();
  return (await connection.query(sql)).rows;
}

const SESSIONS =
  `SELECT pid, application_name, state, wait_event, pg_blocking_pids(pid) AS blockers,
    now() - state_change AS age, left(query, 80) AS query
  FROM pg_stat_activity WHERE client_port IS NOT NULL`;

/** Lists the task statuses and database sessions, to diagnose a stuck pipeline. */
async function describe(pipeline: Pipeline): Promise<string> {
  const lines = [];
  for (const name of CONNECTORS) {
    const sessions = await query(pipeline.databases[name], SESSIONS);
    const entries = [...await pipeline.statusesOf(name), ...sessions];
    lines.push(...entries.map((entry) => `${name}: ${JSON.stringify(entry)}`));
  }
  return lines.join("\n");
}

/** Resolves with the markers' version once they have reached the sink's database. */
async function progress(pipeline: Pipeline, writes: SourceWrites): Promise<string> {
  const version = await writes.mark();
  await using sink = await pipeline.databases.sink.connect();
  const hasArrived = async () => {
    for (const name of CONNECTORS) await pipeline.tasksOf(name);
    return await hasMarkers(sink, version);
  };
  await waitUntil(hasArrived, "the markers in the sink's tables", PROGRESS).catch(async (cause) => {
    throw new Error(`the pipeline is stuck:\n${await describe(pipeline)}`, { cause });
  });
  return version;
}

/** Returns the number of rows. */
async function compareTables({ databases }: Pipeline): Promise<number> {
  const rowsOf = async (server: PostgresServer, table: string) => {
    const row = "to_jsonb(t) || jsonb_build_object('body', md5(body))";
    const rows = await query(server, `SELECT ${row} AS row FROM ${table} t`);
    return new Set(rows.map(({ row }) => row));
  };
  let count = 0;
  for (const table of TABLES) {
    const original = await rowsOf(databases.source, table);
    const copy = await rowsOf(databases.sink, `shop_public_${table}`);
    const difference = {
      lost: [...original.difference(copy)],
      extra: [...copy.difference(original)],
    };
    assertEquals(difference, { lost: [], extra: [] }, `the copy of ${table} differs`);
    count += original.size;
  }
  return count;
}

async function injectFaults(pipeline: Pipeline, writes: SourceWrites, options: HistoryOptions) {
  const random = new SeededRandom(options.seed);
  const context = {
    ...{ pipeline, writes, random },
    progress: async () => void await progress(pipeline, writes),
  };
  for (const step of options.steps) {
    const startMs = performance.now();
    for (const [fault, name] of step) await FAULTS[fault](context, name);
    await context.progress();
    const label = step.map(([fault, name]) => `${fault} (${name})`).join(", ");
    console.log(`${label}: ${Math.round(performance.now() - startMs)} ms`);
    const overwrites = await query(pipeline.databases.sink, "SELECT * FROM overwrites");
    assertEquals(overwrites, [], "the sink replaced newer rows with older ones");
  }
}

/** Interrupts the first snapshot, changes rows that it has not reached, and waits for the second one. */
async function takeSnapshots(
  pipeline: Pipeline,
  writes: SourceWrites,
  reader: ChangeReader,
  seed: number,
): Promise<SnapshotSpan> {
  const journalPosition = async () => {
    const sql = "SELECT nextval('journal_position_seq') AS position";
    return Number((await query(pipeline.databases.source, sql))[0].position);
  };
  const hasFailed = async () => (await pipeline.statusesOf("source"))[0]?.state === "FAILED";
  await pipeline.configure("source", FAIL_AT_DOCUMENTS);
  await waitUntil(hasFailed, "the first snapshot to fail", PROGRESS);
  await reader.untilFirstEvent();
  const first = await journalPosition();
  await writes.changeQuietRows();
  await pipeline.configure("source");
  const isRunning = async () => (await pipeline.statusesOf("source"))[0]?.state === "RUNNING";
  await waitUntil(isRunning, "the source to restart", PROGRESS);
  // Even seeds may also interrupt the second snapshot, or the changes that precede it.
  if (seed % 2 === 0) killWorker(pipeline, await pipeline.ownerOf("source"), "source");
  const isComplete = async () => {
    await pipeline.tasksOf("source");
    return await pipeline.isSnapshotComplete();
  };
  await waitUntil(isComplete, "the second snapshot", PROGRESS);
  const last = await journalPosition();
  await progress(pipeline, writes);
  return { first, last };
}

async function runPipeline(pipeline: Pipeline, options: HistoryOptions) {
  const { databases, cluster } = pipeline;
  await query(databases.sink, SINK_SCHEMA);
  await using writes = await SourceWrites.start(databases.source, databases.sink, options.seed);
  await pipeline.createTopics();
  await using reader = new ChangeReader(cluster.client());
  await pipeline.configure("sink", { "tasks.max": "2" });
  const span = await takeSnapshots(pipeline, writes, reader, options.seed);
  await writes.changeQuietRows();
  await injectFaults(pipeline, writes, options);
  await writes.stop();
  await reader.untilMarked(await progress(pipeline, writes));
  await using source = await databases.source.connect();
  const counts = await reader.check(source, span);
  const { commits, rollbacks } = writes;
  assert(commits > 0 && rollbacks > 0, "the writers made no progress");
  assert(
    Object.values(counts).every((count) => count > 0),
    `a count is 0: ${Deno.inspect(counts)}`,
  );
  const figures = { ...counts, commits, rollbacks, faults: options.steps.flat().length };
  return {
    ...figures,
    rows: await compareTables(pipeline),
    ...options.features.includes("compaction") && { compacted: await reader.untilCompacted() },
  };
}

/** Returns the figures of the run. Throws if a check fails. */
export async function runHistory(options: HistoryOptions) {
  await using directory = await TemporaryDirectory.create();
  const keysFile = directory.join("keys");
  const key = crypto.getRandomValues(new Uint8Array(32)).toBase64();
  await Deno.writeTextFile(keysFile, `test=${key}\n`, { mode: 0o600 });
  await using source = await PostgresServer.start({ settings: SOURCE_SETTINGS });
  await using sink = await PostgresServer.start();
  await using cluster = await ClusterProcesses.start({
    directory: directory.join("data"),
    count: 3,
    settings: brokerConfigs(options.features, keysFile),
  });
  return await runPipeline(new Pipeline(cluster, { source, sink }, options.features), options);
}
