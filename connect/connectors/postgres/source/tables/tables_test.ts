import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
  assertThrows,
} from "../../../../../lib/testing/assert.ts";
import {
  CdcDatabase,
  field,
  summary,
} from "../../../../../tests/support/connect/cdc/cdc_database.ts";
import type { Committed, SourceRun } from "../../../../../tests/support/connect/cdc/source_run.ts";
import {
  POSTGRES_MAJOR_VERSION,
  postgresTest,
} from "../../../../../tests/support/connect/postgres.ts";
import { TestSinkContext } from "../../../../../tests/support/connect/sink_context.ts";
import type { RawConfig } from "../../../../config/config_def.ts";
import { DataError } from "../../../../data/errors.ts";
import { hasSnapshotStart } from "../../../../data/snapshot_start.ts";
import type { Struct } from "../../../../data/value.ts";
import { extractNewRecordState } from "../../../../transforms/debezium/new_record_state.ts";
import { checkSnapshot } from "./snapshot_scope.ts";

const EMPTY = "CREATE TABLE @ (id int PRIMARY KEY, v varchar(9));";
const FILL = "INSERT INTO @ VALUES (1, 'a'), (2, 'b');";
const PLAIN = EMPTY + FILL;
const PARTITIONED = `CREATE TABLE @ (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
  CREATE TABLE @_1 PARTITION OF @ FOR VALUES FROM (0) TO (5); ${FILL}`;
const OTHER = "CREATE TABLE @_2 (LIKE @ INCLUDING ALL); INSERT INTO @_2 VALUES (7, 'c');";

/** `@` is the table's name. A migration without a code must leave the topic complete. */
type Migration = readonly [setup: string, sql: string, code?: string];

const MIGRATIONS: readonly Migration[] = [
  [PLAIN, "ALTER TABLE @ ADD c int; ALTER TABLE @ ALTER c SET DEFAULT 1"],
  [PLAIN, "ALTER TABLE @ ALTER v TYPE text, ALTER v SET NOT NULL"],
  [PLAIN, "ALTER TABLE @ DROP v"],
  [PLAIN, "CLUSTER @ USING @_pkey"],
  [EMPTY, "ALTER TABLE @ ADD c int DEFAULT 1"],
  [
    PLAIN,
    "ALTER TABLE @ ADD c int DEFAULT 1; ALTER TABLE @ ALTER c DROP DEFAULT",
    "column_changed",
  ],
  [PLAIN, "ALTER TABLE @ ADD c serial", "column_changed"],
  [PLAIN, "ALTER TABLE @ RENAME v TO w", "column_changed"],
  [
    PLAIN,
    "ALTER TABLE @ RENAME v TO w; UPDATE @ SET w = 'x'; ALTER TABLE @ RENAME w TO v",
    "column_changed",
  ],
  [PLAIN, "ALTER TABLE @ ALTER v TYPE varchar(9) USING upper(v)", "column_changed"],
  [PLAIN, "ALTER TABLE @ DROP v; ALTER TABLE @ ADD v varchar(9)", "column_changed"],
  [
    PLAIN,
    "ALTER TABLE @ ADD c int; UPDATE @ SET c = 1; ALTER TABLE @ DROP c; ALTER TABLE @ ADD c int",
    "column_changed",
  ],
  [
    `CREATE TYPE @_e AS ENUM ('a', 'b'); ${PLAIN.replace("varchar(9)", "@_e")}`,
    "ALTER TYPE @_e RENAME VALUE 'a' TO 'z'",
    "column_changed",
  ],
  [PLAIN, "ALTER TABLE @ DROP CONSTRAINT @_pkey, ADD PRIMARY KEY (id, v)", "key_changed"],
  [PLAIN, "TRUNCATE @", "truncate_skipped"],
  [PLAIN, `${OTHER} DROP TABLE @; ALTER TABLE @_2 RENAME TO @`, "table_replaced"],
  [
    PLAIN,
    "ALTER TABLE @ RENAME TO @_2; DELETE FROM @_2; ALTER TABLE @_2 RENAME TO @",
    "table_replaced",
  ],
  ["", PLAIN],
  ["", `${PLAIN} ALTER TABLE @ ADD c int DEFAULT 1`, "column_changed"],
  [PLAIN.replaceAll("@", "@_2"), "ALTER TABLE @_2 RENAME TO @", "snapshot_missing"],
  [PARTITIONED, "CREATE TABLE @_2 PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (7, 'c')"],
  [PARTITIONED, `${OTHER} ALTER TABLE @ ATTACH PARTITION @_2 DEFAULT`, "partition_changed"],
  [PARTITIONED, "ALTER TABLE @ DETACH PARTITION @_1", "partition_changed"],
  [PARTITIONED, "TRUNCATE @_1", "partition_changed"],
  [PARTITIONED, "ALTER TABLE @ ADD c int DEFAULT 1", "column_changed"],
];

const FREQUENT_CHECKS = { "status.update.interval.ms": "20" };

const problemsOf = ({ problems }: SourceRun): string[] =>
  (problems ?? []).map(({ table, code }) => `${table} ${code}`).sort();

/** Applies the table's events as a sink does, and compares the result with the table. */
async function assertCopied(db: CdcDatabase, { records }: Committed, table: string): Promise<void> {
  const copy = new Map<unknown, Record<string, unknown>>();
  for (const record of records.filter(({ topic, value }) => topic === `shop.${table}` && value)) {
    const id = (record.key as Struct | null)?.get("id");
    const row = field(record, "after") as Struct | null;
    if (field(record, "op") === "t") copy.clear();
    else if (row === null) copy.delete(id);
    else {copy.set(id, {
        ...copy.get(id),
        ...Object.fromEntries(row.schema.fields.map(({ name }, i) => [name, row.values[i]])),
      });}
  }
  const rows = (await db.sql(`SELECT to_json(r) FROM ${table} r`)).map((json) => JSON.parse(json!));
  assertEquals(copy.size, rows.length, table);
  for (const row of rows) {
    assertEquals(
      Object.keys(row).map((name) => copy.get(row.id)?.[name] ?? null),
      Object.values(row),
      table,
    );
  }
}

/** Streams all changes so far, and returns the problems that a further start reports. */
async function catchUp(
  db: CdcDatabase,
  config: RawConfig,
  committed: Committed,
): Promise<SourceRun> {
  const [lsn] = await db.sql("SELECT pg_current_wal_flush_lsn() - '0/0'");
  {
    await using run = db.run({ ...config, ...FREQUENT_CHECKS }, committed);
    await run.until(({ offset, requests }) =>
      requests.length === 0 && Number(offset?.lsn) >= Number(lsn) && !offset!.snapshot
    );
  }
  await using run = db.run({ ...config, "heartbeat.interval.ms": "60000" }, committed);
  await run.next();
  assert(run.problems !== null);
  return run;
}

/** Runs the SQL and the snapshots that the remedies specify, and checks the tables. */
async function remedy(
  db: CdcDatabase,
  config: RawConfig,
  { problems, committed }: SourceRun,
): Promise<void> {
  const tables: string[] = [];
  for (const [, command] of problems!.flatMap(({ remedy }) => [...remedy.matchAll(/`(.*?)`/g)])) {
    if (command.startsWith("takhin")) tables.push(command.split(" ").at(-1)!);
    else await db.sql(command);
  }
  committed.requests = [{ id: "1", tables }];
  assertEquals(problemsOf(await catchUp(db, config, committed)), []);
  for (const table of tables) await assertCopied(db, committed, table);
}

async function migrations(db: CdcDatabase): Promise<void> {
  const config = { "table.include.list": "public.m\\d+", "publish.via.partition.root": "true" };
  const script = (part: 0 | 1) =>
    MIGRATIONS.map((each, i) => each[part].replaceAll("@", `m${i}`)).join(";");
  await db.sql(script(0));
  const committed = await db.initialize(config);
  await db.sql(script(1));
  const run = await catchUp(db, config, committed);
  assertEquals(
    problemsOf(run),
    MIGRATIONS.flatMap(([, , code], i) => code ? `public.m${i} ${code}` : []).sort(),
  );
  await remedy(db, config, run);
  for (const i of MIGRATIONS.keys()) await assertCopied(db, committed, `public.m${i}`);
}

const WITH_TOAST = PLAIN.replace("varchar(9)", "text");
const BACKFILL = "ALTER TABLE @ ADD f int DEFAULT 1";
const USING = "ALTER TABLE @ ALTER f TYPE int USING f + 1";

/** Each statement is a transaction, and all of them run between two checks. */
const REWRITES: readonly Migration[] = [
  ...[PLAIN, WITH_TOAST, `${PARTITIONED} CREATE TABLE @_2 PARTITION OF @ DEFAULT;`]
    .flatMap((table): Migration[] => [
      [table + BACKFILL, "VACUUM FULL @"],
      [table + BACKFILL, "CLUSTER @ USING @_pkey; VACUUM FULL @"],
      [table, "ALTER TABLE @ ADD c int, ALTER v SET NOT NULL; VACUUM FULL @"],
      [table, `${BACKFILL}; VACUUM FULL @`, "column_changed"],
      [table + BACKFILL, `${USING}, ALTER f SET NOT NULL; VACUUM FULL @`, "column_changed"],
    ]),
  [WITH_TOAST + BACKFILL, "UPDATE @ SET v = 'x'; VACUUM FULL @"],
  [PLAIN, `DO $$BEGIN TRUNCATE @;${FILL}END$$`],
  [PARTITIONED, "TRUNCATE @_1; INSERT INTO @ VALUES (3); VACUUM FULL @", "partition_changed"],
  [
    `${PARTITIONED} ANALYZE @`,
    "TRUNCATE @_1; SELECT pg_stat_reset(); VACUUM FULL @",
    "partition_changed",
  ],
  [
    PLAIN,
    "ALTER TABLE @ SET UNLOGGED; UPDATE @ SET v = 'x'; ALTER TABLE @ SET LOGGED",
    "table_rewritten",
  ],
];

async function rewrites(db: CdcDatabase): Promise<void> {
  const config = { "publish.via.partition.root": "true", "skipped.operations": "none" };
  await db.sql(REWRITES.map(([setup], i) => setup.replaceAll("@", `m${i}`)).join(";"));
  const committed = await db.initialize(config);
  for (const [i, [, sql]] of REWRITES.entries()) {
    for (const statement of sql.split("; ")) await db.sql(statement.replaceAll("@", `m${i}`));
  }
  const run = await catchUp(db, config, committed);
  assertEquals(
    problemsOf(run),
    REWRITES.flatMap(([, , code], i) => code ? `public.m${i} ${code}` : []).sort(),
  );
  await remedy(db, config, run);
  for (const i of REWRITES.keys()) await assertCopied(db, committed, `public.m${i}`);
}

async function lockedRewrite(db: CdcDatabase): Promise<void> {
  await db.sql(PARTITIONED.replaceAll("@", "p") + PARTITIONED.replaceAll("@", "q"));
  const config = { "publish.via.partition.root": "true" };
  const committed = await db.initialize(config);
  {
    await using run = db.run(
      { ...config, ...FREQUENT_CHECKS, "heartbeat.interval.ms": "20" },
      committed,
    );
    await run.until(() => run.problems !== null);
    await db.sql("VACUUM FULL p");
    await db.sql("TRUNCATE q_1; INSERT INTO t VALUES (1); ALTER TABLE t ADD c int DEFAULT 1");
    await using maintenance = await db.server.connect();
    await maintenance.query("BEGIN; LOCK TABLE p_1, q_1");
    await run.until(() => problemsOf(run).join() === "public.t column_changed");
  }
  assertEquals(problemsOf(await catchUp(db, config, committed)), [
    "public.q partition_changed",
    "public.t column_changed",
  ]);
}

async function failover(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  await catchUp(db, { "slot.failover": "true" }, committed);
  // The column is missing before PostgreSQL 17.
  const sql = "SELECT coalesce(to_json(s) ->> 'failover', 'true') FROM pg_replication_slots s";
  assertEquals(await db.sql(sql), ["true"]);
}

async function dismissal(db: CdcDatabase): Promise<void> {
  await db.sql("INSERT INTO t VALUES (1)");
  const committed = await db.initialize();
  await db.sql("ALTER TABLE t ADD c int DEFAULT 1");
  committed.dismissed = [(await catchUp(db, {}, committed)).problems![0].id!];
  await db.sql("INSERT INTO t VALUES (2)");
  assertEquals(problemsOf(await catchUp(db, {}, committed)), []);
  committed.dismissed = [];
  assertEquals(problemsOf(await catchUp(db, {}, committed)), []);

  await db.sql("ALTER TABLE t RENAME c TO d");
  const [seen] = (await catchUp(db, {}, committed)).problems!;
  await db.sql("TRUNCATE t");
  await catchUp(db, {}, committed);
  committed.dismissed = [seen.id!];
  assertMatch((await catchUp(db, {}, committed)).problems![0].cause, /renamed.*truncated/);
}

async function configChanges(db: CdcDatabase): Promise<void> {
  await db.sql(
    ["a", "b", "c", "d", "e"].map((name) => PLAIN.replaceAll("@", name)).join("") +
      "ALTER TABLE c ADD n numeric; ALTER TABLE d ADD i interval[]",
  );
  const committed = await db.initialize();
  assertEquals(problemsOf(await catchUp(db, {}, committed)), ["public.d column_omitted"]);
  await db.sql("CREATE TABLE g (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id) STORED)");
  const config = {
    "message.key.columns": "public.a:v;public.e:id",
    "column.mask.with.3.chars": "public.b.v",
    "decimal.handling.mode": "string",
    "include.unknown.datatypes": "true",
  };
  assertEquals(problemsOf(await catchUp(db, config, committed)), [
    "public.a key_changed",
    ...["b", "c", "d"].map((name) => `public.${name} column_changed`),
    "public.g column_omitted",
  ]);
}

async function generatedColumns(db: CdcDatabase): Promise<void> {
  await db.sql(PARTITIONED.replaceAll("@", "p") + FILL.replace("@", "t"));
  const config = { "publish.via.partition.root": "true" };
  const committed = await db.initialize(config);
  const check = async (more: RawConfig = {}) =>
    problemsOf(await catchUp(db, { ...config, ...more }, committed));
  for (const table of ["p", "t"]) {
    await db.sql(`ALTER TABLE ${table} ADD g int GENERATED ALWAYS AS (id * 2) STORED`);
  }
  assert((await check()).includes("public.t column_changed"));
  committed.requests = [{ id: "1", tables: ["public.p", "public.t"] }];
  assertEquals(await check(), ["public.p column_omitted", "public.t column_omitted"]);
  assertEquals(await check({ "generated.column.headers": "true" }), []);
  assertEquals(await check({ "column.exclude.list": "public.p.g" }), ["public.t column_omitted"]);
  // The two lists exclude each other.
  const { problems } = await catchUp(db, { ...config, "column.include.list": ".*" }, committed);
  const omitted = problems!.find(({ code }) => code === "column_omitted")!;
  assert(omitted.remedy.includes("from column.include.list"), omitted.remedy);
  if (POSTGRES_MAJOR_VERSION < 18) return;
  await db.sql("UPDATE t SET id = id + 2");
  const [, publish] = (await catchUp(db, config, committed)).problems!
    .find(({ code }) => code === "column_omitted")!.remedy.split("`");
  await db.sql(publish);
  await remedy(db, config, await catchUp(db, config, committed));
  await db.sql("ALTER TABLE t ADD w int GENERATED ALWAYS AS (id) VIRTUAL");
  committed.requests = [{ id: "2", tables: ["public.t"] }];
  assertEquals(await check(), ["public.t column_omitted"]);
}

async function partitionIdentities(db: CdcDatabase): Promise<void> {
  await db.sql(`${PARTITIONED.replaceAll("@", "p")} ${PARTITIONED.replaceAll("@", "uncaptured")}
    ALTER TABLE uncaptured REPLICA IDENTITY FULL`);
  const config = { "publish.via.partition.root": "true", "table.include.list": "public.p" };
  const committed = await db.initialize(config);
  assertEquals(problemsOf(await catchUp(db, config, committed)), []);
  await db.sql(`ALTER TABLE p REPLICA IDENTITY FULL;
    CREATE TABLE p_2 PARTITION OF p FOR VALUES FROM (5) TO (9) PARTITION BY RANGE (id);
    CREATE TABLE p_2_1 PARTITION OF p_2 DEFAULT;
    CREATE TABLE p_3 (LIKE p); ALTER TABLE p ATTACH PARTITION p_3 DEFAULT`);
  const run = await catchUp(db, config, committed);
  assertEquals(
    problemsOf(run),
    ["p_1", "p_2_1", "p_3"].map((name) => `public.${name} partition_identity`),
  );
  for (const { remedy } of run.problems!) await db.sql(remedy.split("`")[1]);
  await db.sql(`INSERT INTO p SELECT 7, string_agg(md5(i::text), '') FROM generate_series(1, 300) i;
    UPDATE p SET id = id`);
  assertEquals(problemsOf(await catchUp(db, config, committed)), []);
  await assertCopied(db, committed, "public.p");
}

async function unverifiedRows(db: CdcDatabase): Promise<void> {
  await db.sql(PLAIN.replaceAll("@", "u"));
  const config = {
    "snapshot.select.statement.overrides": "public.u",
    "snapshot.select.statement.overrides.public.u": "SELECT * FROM public.u WHERE id = 1",
  };
  const committed = await db.initialize(config);
  await db.sql(BACKFILL.replace("@", "u"));
  committed.state.clear();
  assertEquals(problemsOf(await catchUp(db, config, committed)), ["public.u table_unverified"]);
  committed.requests = [{ id: "1", tables: ["public.u"] }];
  assertMatch((await catchUp(db, config, committed)).problems![0].remedy, /^Delete those rows/);
}

async function publicationChanges(db: CdcDatabase): Promise<void> {
  await db.sql(
    ["a", "b", "c", "d"].map((name) => PLAIN.replaceAll("@", name)).join("") +
      PARTITIONED.replaceAll("@", "p") +
      "CREATE TABLE keyless (v int); CREATE PUBLICATION dbz_publication FOR TABLE a, b, c, d, p, keyless",
  );
  const committed = await db.initialize({ "table.include.list": "public.[abd]" });
  await db.sql(
    `DROP TABLE a; ${EMPTY.replace("@", "a")} ALTER PUBLICATION dbz_publication DROP TABLE b`,
  );
  await db.sql("DELETE FROM b; ALTER PUBLICATION dbz_publication ADD TABLE b");
  const config = { "table.include.list": "public.[a-d]" };
  const run = await catchUp(db, config, committed);
  assertEquals(problemsOf(run), [
    "public.a table_not_published",
    "public.b publication_changed",
    "public.c snapshot_missing",
    "public.keyless writes_blocked",
  ]);
  await remedy(db, config, run);
  const parent = { "table.include.list": "public.p", "column.mask.with.3.chars": "public.p.typo" };
  const unpublished = await catchUp(db, parent, committed);
  assertEquals(problemsOf(unpublished), [
    "null column_not_found",
    "public.p table_not_published",
  ]);
  const corrected = { "table.include.list": "public.p.*" };
  await remedy(db, corrected, unpublished);
}

async function periodicCheck(db: CdcDatabase): Promise<void> {
  const config = {
    ...FREQUENT_CHECKS,
    "publication.autocreate.mode": "filtered",
    "heartbeat.interval.ms": "20",
  };
  await using run = db.run(config);
  await run.until(() => run.problems !== null);
  await db.sql(PLAIN.replaceAll("@", "u"));
  await run.until(() => run.problems!.length > 0);
  assertEquals(problemsOf(run), ["public.u snapshot_missing"]);
  await using migration = await db.server.connect();
  await db.sql("ALTER TABLE t ALTER v SET DEFAULT 'x'");
  await migration.query("BEGIN; LOCK TABLE t");
  await db.sql(PLAIN.replaceAll("@", "w"));
  await run.until(() => run.problems!.length === 2);
}

async function interruptedRequest(db: CdcDatabase): Promise<void> {
  await db.sql(`INSERT INTO t SELECT generate_series(1, 600); ${EMPTY.replace("@", "u")}`);
  const committed = await db.initialize();
  committed.requests = [{ id: "1", tables: ["public.t"] }];
  let runs = 0;
  while (committed.requests.length > 0) {
    await using run = db.run({}, committed);
    runs++;
    for (let batch = 0; batch < runs && committed.requests.length > 0; batch++) {
      run.commit((await run.next())!);
    }
    await db.sql(`UPDATE t SET id = -id WHERE id = ${runs}; INSERT INTO u VALUES (${runs})`);
  }
  assert(runs > 2);
  assertEquals(problemsOf(await catchUp(db, {}, committed)), []);
  await assertCopied(db, committed, "public.t");
  const others = committed.records.filter(({ topic }) => topic === "shop.public.u");
  assertEquals(others.map(summary), Array.from({ length: runs }, (_, i) => `c ${i + 1}`));
}

async function failedRequest(db: CdcDatabase): Promise<void> {
  await db.sql(
    "CREATE ROLE reader LOGIN REPLICATION PASSWORD 'p'; CREATE PUBLICATION dbz_publication FOR TABLE t",
  );
  const config = {
    "database.user": "reader",
    "database.password": "p",
    "snapshot.mode": "no_data",
  };
  const committed = await db.initialize(config);
  await db.sql("INSERT INTO t VALUES (1); ALTER TABLE t ADD c int DEFAULT 1");
  committed.requests = [{ id: "0", tables: ["public.t"] }];
  const run = await catchUp(db, config, committed);
  assertStringIncludes(committed.results[0].error!, "permission denied");
  assertEquals(committed.records.map(summary), ["c 1"]);
  await remedy(db, config, run);
  await assertCopied(db, committed, "public.t");
  assertThrows(() => checkSnapshot(db.config(), ["t"]), DataError, "schema.table");
}

async function sharedTopic(db: CdcDatabase): Promise<void> {
  await db.sql(["s_1", "s_2", "u"].map((name) => PLAIN.replaceAll("@", name)).join(""));
  const config = {
    "transforms": "r",
    "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
    "transforms.r.regex": "(.*)_\\d",
    "transforms.r.replacement": "$1",
  };
  const committed = await db.initialize(config);
  committed.requests = [{ id: "1", tables: ["public.s_1", "public.none"] }];
  await catchUp(db, config, committed);
  assertEquals(committed.records.slice(6).map((record) => field(record, "op")).join(""), "ttrrrr");
  const starts = committed.records.filter(hasSnapshotStart);
  assertEquals(starts.map(({ headers }) => headers.at(-1)!.value), ["true", "next"]);
  assertStringIncludes(committed.results[0].error!, "public.none does not exist");
  await db.sql("DROP TABLE s_2, u");
  assertEquals(problemsOf(await catchUp(db, config, committed)), ["public.s_1 table_removed"]);
}

async function offsetReset(db: CdcDatabase): Promise<void> {
  await db.sql("INSERT INTO t VALUES (1), (2), (3)");
  const committed = await db.initialize();
  // An earlier version stored only the position.
  committed.state.clear();
  assertEquals(problemsOf(await catchUp(db, {}, committed)), []);
  assertEquals(committed.records.length, 3);
  committed.state.clear();
  for (
    const sql of [
      "DELETE FROM t WHERE id = 1",
      "SELECT pg_drop_replication_slot('debezium'); DELETE FROM t WHERE id = 2",
    ]
  ) {
    await db.untilSlotsAreIdle();
    await db.sql(sql);
    committed.offset = null;
    assertEquals(problemsOf(await catchUp(db, { "skipped.operations": "none" }, committed)), []);
    await assertCopied(db, committed, "public.t");
  }
}

async function unrequestedSnapshot(db: CdcDatabase): Promise<void> {
  await db.sql("INSERT INTO t VALUES (1), (2)");
  const config = { "snapshot.mode": "when_needed" };
  const committed = await db.initialize(config);
  await db.untilSlotsAreIdle();
  await db.sql("SELECT pg_drop_replication_slot('debezium'); DELETE FROM t WHERE id = 2");
  const run = await catchUp(db, config, committed);
  assertEquals(committed.records.map(summary), ["r 1", "r 2", "r 1"]);
  assertEquals(problemsOf(run), ["public.t stale_rows"]);
  await remedy(db, config, run);
}

async function unwrappedSnapshot(db: CdcDatabase): Promise<void> {
  await db.sql(PLAIN.replaceAll("@", "u"));
  const committed = await db.initialize();
  committed.requests = [{ id: "1", tables: ["public.t", "public.u"] }];
  await catchUp(db, {}, committed);
  const unwrap = extractNewRecordState.create({}, new TestSinkContext());
  const records = await Promise.all(committed.records.slice(2).map((each) => unwrap.apply(each)));
  assertEquals(
    records.filter((each) => each !== null)
      .map((each) => [each.topic, each.value === null, hasSnapshotStart(each)]),
    [["shop.public.t", true, true], ["shop.public.u", false, true], [
      "shop.public.u",
      false,
      false,
    ]],
  );
}

postgresTest("PostgreSQL source: tables", async (t) => {
  await using db = await CdcDatabase.start();
  const steps = {
    "each migration leaves the topic complete, or is reported with a remedy that works": migrations,
    "maintenance is not reported, unlike rewrites that change rows": rewrites,
    "a rewritten table is checked once it is unlocked": lockedRewrite,
    "a dismissal is durable, and does not hide a later gap": dismissal,
    "omitted columns and changed configs are reported for the affected tables": configChanges,
    "a generated column is reported for as long as changes omit it": generatedColumns,
    "each partition with a weaker replica identity than its root is reported": partitionIdentities,
    "migrations that predate the ledger and partial snapshots are reported": unverifiedRows,
    "slot.failover applies to an existing slot": failover,
    "added, unpublished and republished tables are reported": publicationChanges,
    "a running task publishes and reports new tables, even while another is locked": periodicCheck,
    "a requested snapshot that is interrupted after each batch loses and repeats no change":
      interruptedRequest,
    "a request without the SELECT privilege fails, and the stream continues": failedRequest,
    "tables that share a topic are replaced together": sharedTopic,
    "an offset reset removes deleted rows, with or without the slot": offsetReset,
    "an unrequested snapshot has no truncate event if truncates are skipped": unrequestedSnapshot,
    "the start of a snapshot survives unwrapping, even if the table is empty": unwrappedSnapshot,
  };
  for (const [name, step] of Object.entries(steps)) await db.step(t, name, () => step(db));
});
