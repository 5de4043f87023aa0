/** A source with `follow.migrations` and no superuser privileges feeds a sink that creates its tables. */
import { assert, assertEquals } from "../../../../../lib/testing/assert.ts";
import { LoopDeadline } from "../../../../../lib/testing/wait.ts";
import { CdcDatabase, field } from "../../../../../tests/support/connect/cdc/cdc_database.ts";
import type { SourceRun } from "../../../../../tests/support/connect/cdc/source_run.ts";
import { postgresTest } from "../../../../../tests/support/connect/postgres.ts";
import { SinkDatabase, UPSERT } from "../../../../../tests/support/connect/postgres_sink.ts";
import { TestSinkContext } from "../../../../../tests/support/connect/sink_context.ts";
import type { ConnectRecord } from "../../../../data/record.ts";
import type { SinkTask } from "../../../../plugins/plugin.ts";
import { debeziumSink } from "../../sink/connectors.ts";

const SOURCE = {
  "database.user": "app",
  "database.password": "app",
  "follow.migrations": "true",
  "publication.autocreate.mode": "filtered",
  "publish.via.partition.root": "true",
  "schema.include.list": "public",
  "skipped.operations": "none",
  "tombstones.on.delete": "false",
  "generated.column.headers": "true",
  "status.update.interval.ms": "20",
  "heartbeat.interval.ms": "50",
};
const SINK = {
  ...UPSERT,
  "collection.name.format": "copy.${source.table}",
  "truncate.enabled": "true",
  "schema.evolution": "basic",
  "create.generated.columns": "true",
};

const PLAIN =
  "CREATE TABLE @ (id int PRIMARY KEY, v text, n int); INSERT INTO @ VALUES (1, 'a', 1), (2, 'b', 2);";
const PARTITIONED = `CREATE TABLE @ (id int PRIMARY KEY, v text, n int) PARTITION BY RANGE (id);
  CREATE TABLE @_1 PARTITION OF @ FOR VALUES FROM (0) TO (5); INSERT INTO @ VALUES (1, 'a', 1);`;
const WRITE = "UPDATE @ SET n = n + 1 WHERE id IN (1, 7);";
const REQUIRED =
  "ALTER TABLE @ ADD c bool NOT NULL DEFAULT false; ALTER TABLE @ ALTER c DROP DEFAULT;";
const GENERATED = "ALTER TABLE @ ADD c int GENERATED ALWAYS AS (n * 2) STORED;";
const TOASTED = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 300) i)";

/** `@` is the table's name. */
type Migration = readonly [setup: string, sql: string];

/** These must never empty the copy. */
const ADDITIVE: readonly Migration[] = [
  [PLAIN, REQUIRED],
  [PLAIN, REQUIRED + WRITE],
  [
    PLAIN,
    `ALTER TABLE @ ADD c text NOT NULL DEFAULT 'old'; ALTER TABLE @ ALTER c SET DEFAULT 'new'; ${WRITE}`,
  ],
  [PLAIN, "ALTER TABLE @ ADD c int; UPDATE @ SET c = id; ALTER TABLE @ ALTER c SET NOT NULL"],
  [PLAIN, `ALTER TABLE @ ADD c uuid NOT NULL DEFAULT gen_random_uuid(); ${WRITE}`],
  [PLAIN, "ALTER TABLE @ ADD c int GENERATED ALWAYS AS IDENTITY"],
  [PLAIN, GENERATED],
  [PLAIN, GENERATED + WRITE],
  [PLAIN + REQUIRED, "ALTER TABLE @ ADD d serial"],
  [PARTITIONED, REQUIRED],
  [PARTITIONED, "CREATE TABLE @_2 PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (7, 'c', 1)"],
  [
    PARTITIONED,
    `${REQUIRED} CREATE TABLE @_2 (LIKE @); INSERT INTO @_2 VALUES (7, ${TOASTED}, 1, true);
    ALTER TABLE @ ATTACH PARTITION @_2 DEFAULT; ${WRITE}`,
  ],
];
/** These raise no alarm either. A rewritten partition may also have been truncated. */
const REPLACING: readonly Migration[] = [
  [PARTITIONED, "ALTER TABLE @ ADD c serial"],
  ["", PLAIN.replace("'a'", TOASTED)],
  ["", PARTITIONED],
  ["", PLAIN + GENERATED],
  ["", PLAIN.replace("PRIMARY KEY", "NOT NULL UNIQUE")],
];
const OTHER: readonly Migration[] = [
  [PLAIN, "ALTER TABLE @ ALTER id TYPE int USING id + 6"],
  [PLAIN, `ALTER TABLE @ RENAME v TO w; ${WRITE}`],
  [PLAIN, `ALTER TABLE @ ALTER v TYPE text USING upper(v); ${REQUIRED}`],
  [PLAIN + GENERATED, "ALTER TABLE @ DROP c;" + GENERATED.replace("2", "3")],
  [PLAIN + GENERATED, "ALTER TABLE @ DROP c, ALTER n TYPE bigint;" + GENERATED + WRITE],
  [PLAIN + GENERATED, "ALTER TABLE @ ALTER c DROP EXPRESSION; UPDATE @ SET c = 0"],
  [PARTITIONED, `${REQUIRED} TRUNCATE @_1; INSERT INTO @ VALUES (3, 'b', 2, true)`],
];

const migrate = (db: CdcDatabase, sql: string) => db.sql(`SET LOCAL ROLE app; ${sql}`);
const codesOf = ({ problems }: SourceRun | TestSinkContext): string[] =>
  (problems ?? []).map(({ table, code }) => `${table} ${code}`);
const opsOf = (records: readonly ConnectRecord[]): unknown[] =>
  records.filter(({ topic }) => topic.startsWith("shop.")).map((each) => field(each, "op"));

class Pipeline implements AsyncDisposable {
  source: SourceRun;
  /** Each problem that either connector has had. */
  readonly alarms = new Set<string>();
  /** Whether to kill the source in the middle of its next snapshot. */
  isKillDue = false;

  constructor(
    private readonly db: CdcDatabase,
    private readonly sink: SinkTask,
    readonly context: TestSinkContext,
  ) {
    this.source = db.run(SOURCE);
  }

  async restart(): Promise<void> {
    await this.source[Symbol.asyncDispose]();
    this.source = this.db.run(SOURCE, this.source.committed);
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = new LoopDeadline(what);
    while (!await holds()) {
      deadline.check();
      const batch = (await this.source.next())!;
      const first = this.source.committed.records.length;
      this.source.commit(batch);
      const records = batch.records
        .map((each, i) => ({
          ...each,
          origin: { topic: each.topic, partition: 0, offset: first + i },
        }))
        .filter(({ topic }) => topic.startsWith("shop."));
      if (records.length > 0) await this.sink.put(records);
      for (const code of [this.source, this.context].flatMap(codesOf)) this.alarms.add(code);
      if (this.isKillDue && records.some((record) => field(record, "op") === "r")) {
        this.isKillDue = false;
        await this.restart();
      }
    }
  }

  /** It also waits for the end of a snapshot, whose locks would block the test's next migration. */
  async untilEqual(tables: readonly string[]): Promise<void> {
    const rows = (table: string) =>
      `(SELECT jsonb_agg(jsonb_strip_nulls(to_jsonb(r)) ORDER BY id, to_jsonb(r)) FROM ${table} r)`;
    for (const table of tables) {
      await this.until(
        `an equal copy of ${table}`,
        async () =>
          (await this.db.sql(`SELECT to_regclass('copy.${table}')`))[0] !== null &&
          (await this.db.sql(`SELECT ${rows(`public.${table}`)} = ${rows(`copy.${table}`)}`))[0] ===
            "t",
      );
    }
    await this.until("streaming", () => this.source.progress.phase === "streaming");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.source[Symbol.asyncDispose]();
    await this.sink.close();
  }
}

async function startPipeline(db: CdcDatabase, setup: string): Promise<Pipeline> {
  await db.sql(
    "DROP TABLE t; DROP SCHEMA IF EXISTS copy CASCADE; CREATE SCHEMA copy; GRANT ALL ON SCHEMA public TO app",
  );
  await migrate(db, setup);
  await using connection = await db.server.connect();
  const config = new SinkDatabase(db.server, connection).config(SINK);
  const context = new TestSinkContext();
  const url = `${config["connection.url"]}&currentSchema=copy`;
  return new Pipeline(
    db,
    await debeziumSink.open({ ...config, "connection.url": url }, context),
    context,
  );
}

async function followsMigrations(db: CdcDatabase): Promise<void> {
  const migrations = [...ADDITIVE, ...REPLACING, ...OTHER];
  const tables = migrations.map((_, i) => `m${i}`);
  const forAll = (sqlOf: (migration: Migration) => string): string =>
    migrations.map((each, i) => sqlOf(each).replaceAll("@", tables[i])).join(";");
  await using pipeline = await startPipeline(db, forAll(([setup]) => setup));
  const existing = tables.filter((_, i) => migrations[i][0] !== "");
  await pipeline.untilEqual(existing);
  await migrate(db, forAll(([setup]) => setup && WRITE));
  await pipeline.untilEqual(existing);
  pipeline.isKillDue = true;
  await migrate(db, forAll(([, sql]) => sql));
  await pipeline.untilEqual(tables);
  await migrate(db, forAll(() => `${WRITE} DELETE FROM @ WHERE id = 2;`));
  await pipeline.untilEqual(tables);
  assertEquals([pipeline.source, pipeline.context].flatMap(codesOf), []);
  const silent = tables.slice(0, -OTHER.length);
  assertEquals(
    [...pipeline.alarms].filter((alarm) =>
      silent.some((each) => alarm.startsWith(`public.${each} `))
    ),
    [],
  );
  const emptied = pipeline.source.committed.records
    .filter((record) => record.topic.startsWith("shop.") && field(record, "op") === "t")
    .map((record) => field(record, "source.table"));
  assertEquals(tables.slice(0, ADDITIVE.length).filter((table) => emptied.includes(table)), []);
}

const CASES: Record<string, (db: CdcDatabase, plain: string, required: string) => Promise<void>> = {
  async "a snapshot yields to the next migration"(db, plain, required) {
    const rows = "INSERT INTO t SELECT i, 'v', i FROM generate_series(3, 9) i;";
    const both = (sql: string): string => sql + sql.replaceAll(" t ", " u ");
    await using pipeline = await startPipeline(db, both(plain + rows));
    await pipeline.untilEqual(["t", "u"]);
    const { records } = pipeline.source.committed;
    const count = records.length;
    await migrate(db, both(required));
    await pipeline.until("a row", () => opsOf(records.slice(count)).includes("r"));
    await migrate(
      db,
      "SET LOCAL lock_timeout = '20s'; ALTER TABLE t ADD d int; DELETE FROM t WHERE id = 1",
    );
    await pipeline.untilEqual(["t", "u"]);
    assertEquals([...pipeline.alarms], []);
  },

  async "a table that is being vacuumed does not delay the others"(db) {
    const partitioned = PARTITIONED.replaceAll("@", "t");
    await using pipeline = await startPipeline(db, partitioned + PLAIN.replaceAll("@", "u"));
    await using other = await db.server.connect();
    await other.query("BEGIN; LOCK ONLY t IN SHARE UPDATE EXCLUSIVE MODE");
    await pipeline.until("a check", () => pipeline.source.problems !== null);
    assertEquals(await db.sql("SELECT tablename FROM pg_publication_tables"), ["u"]);
    await other.query("COMMIT");
    await pipeline.untilEqual(["t", "u"]);
  },

  async "rows without a key are replaced, because a refill would duplicate them"(
    db,
    plain,
    required,
  ) {
    await db.sql(`DROP TABLE t; ${plain.replace("PRIMARY KEY", "")}
      ALTER TABLE t REPLICA IDENTITY FULL, OWNER TO app; GRANT ALL ON SCHEMA public TO app`);
    await using source = db.run(SOURCE);
    await source.untilStreaming();
    await migrate(db, required);
    await source.until(({ records }) => opsOf(records).length >= 4);
    assertEquals(opsOf(source.committed.records).slice(0, 4), ["r", "r", "t", "r"]);
  },

  async "a table that snapshots exclude is left to the operator"(db, plain, required) {
    await db.sql(`DROP TABLE t; GRANT ALL ON SCHEMA public TO app; SET LOCAL ROLE app; ${plain}`);
    await using source = db.run({ ...SOURCE, "snapshot.include.collection.list": "public.u" });
    await source.untilStreaming();
    await migrate(db, required);
    await source.until(({ records }) => opsOf(records).length + codesOf(source).length > 0);
    assertEquals(codesOf(source), ["public.t column_changed"]);
  },

  async "a dismissal does not lose an update that was left to the snapshot"(db, plain) {
    await using pipeline = await startPipeline(db, plain.replace("'a'", TOASTED));
    await pipeline.untilEqual(["t"]);
    await migrate(db, "REVOKE SELECT ON t FROM app; ALTER TABLE t ALTER n TYPE bigint");
    await pipeline.until("a report", () => codesOf(pipeline.source).length > 0);
    const { committed, problems } = pipeline.source;
    await db.sql("UPDATE t SET n = 9; INSERT INTO t VALUES (3)");
    await pipeline.until("the insert", () => opsOf(committed.records).includes("c"));
    committed.dismissed = [problems![0].id!];
    await pipeline.restart();
    await pipeline.until("a check", () => pipeline.source.problems !== null);
    assertEquals(pipeline.source.problems!.map(({ id }) => id), [undefined]);
    await migrate(db, "GRANT SELECT ON t TO app");
    await pipeline.untilEqual(["t"]);
  },

  async "one statement gets a table without a replica identity copied"(db, plain) {
    await using pipeline = await startPipeline(
      db,
      `${plain} ALTER TABLE t REPLICA IDENTITY NOTHING;
      CREATE TABLE u (id int NOT NULL, other_id int NOT NULL); INSERT INTO u VALUES (1, 1), (1, 1)`,
    );
    await pipeline.until("a report", () => pipeline.alarms.size > 0);
    for (const { remedy } of pipeline.source.problems!) await migrate(db, remedy.split("`")[1]);
    await pipeline.untilEqual(["t", "u"]);
    assertEquals(codesOf(pipeline.source), []);
  },
};

postgresTest("follow.migrations", async (t) => {
  await using db = await CdcDatabase.start();
  await db.sql(
    "CREATE ROLE app LOGIN REPLICATION PASSWORD 'app'; GRANT CREATE ON DATABASE postgres TO app",
  );
  const plain = PLAIN.replaceAll("@", "t");
  const required = REQUIRED.replaceAll("@", "t");

  await db.step(
    t,
    "keeps the copy equal despite an interrupted snapshot",
    () => followsMigrations(db),
  );

  for (const [name, run] of Object.entries(CASES)) {
    await db.step(t, name, () => run(db, plain, required));
  }

  await db.step(t, "publishes a table only once it has a key", async () => {
    await using pipeline = await startPipeline(db, plain.replace("PRIMARY KEY", ""));
    for (let start = 0; start < 2; start++) {
      await pipeline.restart();
      await pipeline.until("a report", () => pipeline.source.problems !== null);
      assertEquals(codesOf(pipeline.source), ["public.t table_not_published"]);
      assert(!pipeline.source.problems![0].remedy.includes("ADD TABLE"));
      await migrate(db, "UPDATE t SET n = n + 1");
    }
    await migrate(db, "ALTER TABLE t ADD PRIMARY KEY (id)");
    await pipeline.untilEqual(["t"]);
    assertEquals(codesOf(pipeline.source), []);
  });

  await db.step(t, "keeps streaming during a long transaction", async () => {
    await using pipeline = await startPipeline(db, plain + PLAIN.replaceAll("@", "u"));
    await pipeline.untilEqual(["t", "u"]);
    await using other = await db.server.connect();
    await other.query("BEGIN; SELECT txid_current()");
    await migrate(db, "CREATE TABLE keyless (id int)");
    await pipeline.until("a check", () => pipeline.alarms.size > 0);
    await migrate(db, `${required} DROP TABLE keyless`);
    await pipeline.until("a further check", () => codesOf(pipeline.source).length === 0);
    await migrate(db, "UPDATE u SET n = 9");
    await pipeline.untilEqual(["u"]);
    await other.query("COMMIT");
    await pipeline.untilEqual(["t"]);
  });

  await db.step(t, "reports a table whose snapshots keep failing", async () => {
    await using pipeline = await startPipeline(db, plain);
    await pipeline.untilEqual(["t"]);
    await db.sql(`SELECT pg_create_physical_replication_slot('s' || i)
      FROM generate_series(2, current_setting('max_replication_slots')::int) i`);
    await migrate(db, required);
    await pipeline.until("a report", () => pipeline.alarms.size > 0);
    assertEquals(codesOf(pipeline.source), ["public.t column_changed"]);
    await migrate(db, "UPDATE t SET n = 9");
    await pipeline.untilEqual(["t"]);
  });
});
