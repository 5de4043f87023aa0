import { assertEquals, assertMatch, assertRejects } from "../../../../lib/testing/assert.ts";
import { CdcDatabase, field, summary } from "../../../../tests/support/connect/cdc/cdc_database.ts";
import {
  PLUGIN_CONTEXT,
  type SourceRun,
} from "../../../../tests/support/connect/cdc/source_run.ts";
import {
  POSTGRES_MAJOR_VERSION,
  postgresTest,
} from "../../../../tests/support/connect/postgres.ts";
import { FatalError } from "../../../data/errors.ts";
import type { Struct } from "../../../data/value.ts";
import { validate } from "./validation.ts";

const READER = { "database.user": "reader", "database.password": "p" };
const PUBLISH_TO_READER = `GRANT USAGE ON SCHEMA public TO reader; GRANT SELECT ON t TO reader;
  CREATE PUBLICATION dbz_publication FOR TABLE t`;

/** Waits for as many records as expected, and compares their tables and summaries. */
async function expectRecords(run: SourceRun, ...expected: string[]): Promise<void> {
  await run.untilCount(expected.length);
  const actual = run.committed.records.map((r) => `${field(r, "source.table")}: ${summary(r)}`);
  assertEquals(actual, expected);
}

async function rowSecurity(db: CdcDatabase): Promise<void> {
  await db.sql(`${PUBLISH_TO_READER}; INSERT INTO t VALUES (1), (2);
    ALTER TABLE t ENABLE ROW LEVEL SECURITY`);
  const expectFailure = async (policy: string) => {
    await db.sql(policy);
    await db.untilSlotsAreIdle();
    await assertRejects(() => db.initialize(READER), FatalError, "may hide rows of public.t");
  };
  await expectFailure("CREATE POLICY others ON t TO postgres USING (true)");
  await expectFailure("CREATE POLICY one ON t USING (id = 1)");
  assertMatch((await validate(db.config(READER), PLUGIN_CONTEXT))[0].message, /BYPASSRLS/);
  await expectFailure(`CREATE POLICY cdc ON t FOR SELECT TO reader USING (true);
    CREATE POLICY narrow ON t AS RESTRICTIVE USING (id = 1)`);
  await db.sql("DROP POLICY narrow ON t");
  await using run = db.run(READER);
  await run.untilStreaming();
  await db.sql("INSERT INTO t VALUES (3)");
  await expectRecords(run, "t: r 1", "t: r 2", "t: c 3");
}

async function missingPrivileges(db: CdcDatabase): Promise<void> {
  await assertRejects(
    () => db.initialize(READER),
    FatalError,
    "as a superuser: CREATE PUBLICATION",
  );
  await db.sql(`${PUBLISH_TO_READER}; REVOKE SELECT ON t FROM reader`);
  const full = { ...READER, "replica.identity.autoset.values": "public.t:FULL" };
  await assertRejects(() => db.initialize(full), FatalError, "table's owner: ALTER TABLE");
  await assertRejects(() => db.initialize(READER), FatalError, "public.t: permission denied");
}

async function publishedParts(db: CdcDatabase): Promise<void> {
  await db.sql(`ALTER TABLE t ADD secret text; INSERT INTO t VALUES (1, 'a', 'x'), (2, 'b', 'x');
    CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE former (id int);
    CREATE PUBLICATION dbz_publication FOR TABLE t (id, v) WHERE (id % 2 = 0), former`);
  await using run = db.run({
    "publication.autocreate.mode": "filtered",
    "table.exclude.list": "public.former",
  });
  await run.untilStreaming();
  await db.sql("INSERT INTO t VALUES (3, 'c', 'x'), (4, 'd', 'x'); INSERT INTO u VALUES (5)");
  await expectRecords(run, "t: r 2 b", "t: c 4 d", "u: c 5");
  const [read, created] = run.committed.records;
  assertEquals(read.valueSchema, created.valueSchema);
  assertEquals(await db.sql("SELECT tablename FROM pg_publication_tables ORDER BY 1"), ["t", "u"]);
}

async function sharedPublication(db: CdcDatabase): Promise<void> {
  await db.sql("CREATE TABLE u (id int PRIMARY KEY)");
  const only = (table: string) => ({
    "publication.autocreate.mode": "filtered",
    "table.include.list": `public.${table}`,
    "slot.name": table,
  });
  const committed = await db.initialize(only("t"));
  await db.initialize(only("u"));
  await db.sql("INSERT INTO t VALUES (1)");
  await using run = db.run(only("t"), committed);
  await db.sql("INSERT INTO t VALUES (2)");
  assertEquals(await db.sql("SELECT tablename FROM pg_publication_tables ORDER BY 1"), ["t", "u"]);
  await expectRecords(run, "t: c 1", "t: c 2");
}

async function inheritance(db: CdcDatabase): Promise<void> {
  await db.sql(`CREATE TABLE u (PRIMARY KEY (id)) INHERITS (t);
    INSERT INTO t VALUES (1, 'parent'); INSERT INTO u VALUES (1, 'child')`);
  await using run = db.run();
  await run.untilStreaming();
  await db.sql("UPDATE t SET v = upper(v)");
  await expectRecords(run, "t: r 1 parent", "u: r 1 child", "t: u 1 PARENT", "u: u 1 CHILD");
}

async function unpublishedTable(db: CdcDatabase): Promise<void> {
  await db.sql("CREATE PUBLICATION dbz_publication FOR TABLE t; CREATE TABLE u (id int)");
  await using run = db.run();
  await run.untilStreaming();
  await db.sql("INSERT INTO t VALUES (1)");
  await run.untilCount(1);
  assertMatch(run.warnings.join(), /omits public\.u/);
}

async function partialIndex(db: CdcDatabase): Promise<void> {
  await db.sql(`ALTER TABLE t DROP CONSTRAINT t_pkey; INSERT INTO t VALUES (1, 'old'), (1, NULL);
    CREATE UNIQUE INDEX ON t (id) WHERE v IS NULL`);
  assertEquals((await db.initialize()).records.map(({ key }) => key), [null, null]);
}

async function identityIndex(db: CdcDatabase): Promise<void> {
  await db.sql(`CREATE TABLE u (a int NOT NULL UNIQUE, b int NOT NULL UNIQUE);
    ALTER TABLE u REPLICA IDENTITY USING INDEX u_b_key; INSERT INTO u VALUES (1, 2)`);
  await using run = db.run();
  await run.untilStreaming();
  await db.sql("DELETE FROM u");
  await run.untilCount(3);
  assertEquals(run.committed.records.map(({ key }) => (key as Struct).values), [[2], [2], [2]]);
}

async function unloggedKey(db: CdcDatabase): Promise<void> {
  await db.sql("ALTER TABLE t ADD n int NOT NULL; INSERT INTO t VALUES (1, 'a', 0), (2, 'b', 5)");
  const committed = await db.initialize();
  await db.sql("DELETE FROM t WHERE id = 2");
  {
    await using run = db.run({ "message.key.columns": "public.t:n" }, committed);
    await assertRejects(() => run.untilCount(3), FatalError, "lacks the key column n");
  }
  await using run = db.run({}, committed);
  await run.untilCount(3);
  assertEquals((committed.records[2].key as Struct).values, [2]);
}

async function renames(db: CdcDatabase): Promise<void> {
  await db.sql("CREATE TYPE color AS ENUM ('red'); ALTER TABLE t ADD c color");
  await using run = db.run();
  await run.untilStreaming();
  await db.sql(`INSERT INTO t VALUES (1, NULL, 'red'); ALTER TYPE color RENAME VALUE 'red' TO 'rot';
    ALTER TABLE t RENAME TO "Ü"; ALTER TABLE "Ü" RENAME id TO "键";
    INSERT INTO "Ü" VALUES (2, NULL, 'rot')`);
  await expectRecords(run, "t: c 1 red", "Ü: c 2 rot");
  const keys = run.committed.records.map(({ key }) => (key as Struct).schema.fields[0].name);
  assertEquals(keys, ["id", "键"]);
}

async function encodings(db: CdcDatabase): Promise<void> {
  for (const encoding of ["latin1", "sql_ascii"]) {
    await db.sql(`CREATE DATABASE ${encoding} ENCODING ${encoding} TEMPLATE template0`);
    await using connection = await db.server.connect(encoding);
    await connection.query(`CREATE TABLE "é" (v text); INSERT INTO "é" VALUES ('ä')`);
    const config = { "database.dbname": encoding, "slot.name": encoding };
    await using run = db.run(config);
    await run.untilStreaming();
    await connection.query(`INSERT INTO "é" VALUES ('ö')`);
    await expectRecords(run, "é: r ä", "é: c ö");
    if (encoding === "latin1") continue;
    await connection.query(`INSERT INTO "é" VALUES (convert_from('\\xe4', 'sql_ascii'))`);
    await assertRejects(() => run.untilCount(3), FatalError, "invalid byte sequence");
    const snapshot = () => db.initialize({ ...config, "snapshot.mode": "initial_only" });
    await assertRejects(snapshot, FatalError, "public.é: invalid byte sequence");
  }
}

postgresTest("PostgreSQL source: roles, publications and tables", async (t) => {
  await using db = await CdcDatabase.start();
  await db.sql("CREATE ROLE reader LOGIN REPLICATION PASSWORD 'p'");
  const steps = {
    "a snapshot fails if row-level security may hide rows": rowSecurity,
    "an error names the privilege that the role lacks": missingPrivileges,
    ...POSTGRES_MAJOR_VERSION >= 15 &&
      {
        "column lists and row filters apply to the snapshot, and survive an update": publishedParts,
      },
    "a filtered publication retains the tables of another connector": sharedPublication,
    "inherited rows appear only in the topic that gets their changes": inheritance,
    "the task warns of a captured table that the publication omits": unpublishedTable,
    "a partial unique index is not a key": partialIndex,
    "without a primary key, the replica identity is the key": identityIndex,
    "a delete that lacks a NOT NULL key column stops the task": unloggedKey,
    "changes have the names from before and after a rename": renames,
    "other encodings are converted, and invalid bytes fail the task": encodings,
  };
  for (const [name, step] of Object.entries(steps)) await db.step(t, name, () => step(db));
});
