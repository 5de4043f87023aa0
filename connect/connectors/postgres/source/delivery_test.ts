import { assert, assertEquals, assertRejects } from "../../../../lib/testing/assert.ts";
import { waitFor } from "../../../../lib/testing/wait.ts";
import { CdcDatabase, field, summary } from "../../../../tests/support/connect/cdc/cdc_database.ts";
import { postgresTest } from "../../../../tests/support/connect/postgres.ts";
import { Committed } from "../../../../tests/support/connect/cdc/source_run.ts";
import { FatalError, RetriableError } from "../../../data/errors.ts";

const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);
const copyRows = (from: number, to: number) =>
  `COPY t (id) FROM PROGRAM '/usr/bin/seq ${from} ${to}'`;
const CONFIRMED = "SELECT confirmed_flush_lsn - '0/0' FROM pg_replication_slots";

/** Restarts the source after each committed batch, and drops a further batch that it has read. */
async function readWithRestarts(db: CdcDatabase, committed: Committed, count: number, config = {}) {
  let restarts = 0;
  for (; committed.records.length < count; restarts++) {
    await using run = db.run(config, committed);
    await run.untilCount(committed.records.length + 1);
    if (committed.records.length < count) await run.next();
  }
  return restarts;
}

async function interleavedTransactions(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  await using early = await db.server.connect();
  await early.query(`BEGIN; ${copyRows(1, 1500)}; SAVEPOINT s; INSERT INTO t VALUES (0)`);
  await db.sql(copyRows(2001, 3500));
  await early.query("ROLLBACK TO s; INSERT INTO t VALUES (1501); COMMIT");
  assert(await readWithRestarts(db, committed, 3001) >= 3);
  const ids = committed.records.map((record) => field(record, "after.id"));
  assertEquals(ids, [...range(2001, 3500), ...range(1, 1501)]);
  const lsns = committed.records.map((record) => field(record, "source.lsn") as bigint);
  assert(new Set(lsns).size < 100 && lsns[1500] < lsns[0], "the LSNs are unique or ordered");
}

async function transactionMetadata(db: CdcDatabase): Promise<void> {
  const config = { "provide.transaction.metadata": "true" };
  const committed = await db.initialize(config);
  await db.sql(copyRows(1, 1500));
  assert(await readWithRestarts(db, committed, 1502, config) >= 2);
  const [begin, ...changes] = committed.records;
  const end = changes.pop()!;
  assertEquals([field(begin, "status"), field(end, "event_count")], ["BEGIN", 1500n]);
  const orders = changes.map((record) => Number(field(record, "transaction.total_order")));
  assertEquals(orders, range(1, 1500));
}

async function confirmsOnlyCommitted(db: CdcDatabase): Promise<void> {
  await using run = db.run({ "status.update.interval.ms": "10" });
  await run.untilStreaming();
  await db.sql("INSERT INTO t VALUES (1)");
  let batch = await run.next();
  while (batch!.records.length === 0) batch = await run.next();
  const [now] = await db.sql("SELECT now()");
  await db.until(`SELECT reply_time > '${now}' FROM pg_stat_replication`);
  assertEquals(Number(await db.sql(CONFIRMED)), run.committed.offset!.lsn);
  run.commit(batch!);
  const lsn = Number(field(batch!.records[0], "source.lsn"));
  await run.until(({ offset }) => Number(offset!.lsn) > lsn);
  await db.until(`SELECT (${CONFIRMED}) > ${lsn}`);
}

async function serverCrash(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  let count = 0;
  // The server occasionally saves the slot just before the crash, and then it does not move back.
  do {
    assert(++count <= 5, "the slot stayed");
    await using run = db.run({}, committed);
    await db.sql(`INSERT INTO t VALUES (${count})`);
    await run.until(({ records, offset }) => records.length >= count && "lsn_commit" in offset!);
    await db.until(`SELECT (${CONFIRMED}) = ${committed.offset!.lsn}`);
    await db.server.crash();
    await assertRejects(() => run.untilCount(count + 1), RetriableError);
    await db.restart();
  } while (Number(await db.sql(CONFIRMED)) >= Number(committed.offset!.lsn));
  await db.sql(`INSERT INTO t VALUES (${++count})`);
  await using run = db.run({}, committed);
  await run.untilCount(count);
  assertEquals(committed.records.map(summary), range(1, count).map((id) => `c ${id}`));
}

async function serverShutdown(db: CdcDatabase): Promise<void> {
  await using run = db.run({
    "table.include.list": "public.none",
    "status.update.interval.ms": "9999999",
  });
  await run.untilStreaming();
  const failure = assertRejects(() => run.untilCount(1), RetriableError);
  await db.until("SELECT state = 'streaming' FROM pg_stat_replication");
  await db.sql("INSERT INTO t VALUES (1)");
  await Promise.all([db.server.stop(), failure]);
  await db.restart();
}

async function lostPosition(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  const rejects = async (message: string, state = committed) => {
    await using run = db.run({}, state);
    await assertRejects(() => run.untilCount(Infinity), FatalError, message);
  };
  await rejects("WAL ends at", Object.assign(new Committed(), { offset: { lsn: 2n ** 60n } }));
  await db.sql("DROP PUBLICATION dbz_publication");
  await rejects("the publication dbz_publication does not exist");
  await db.sql("CREATE PUBLICATION dbz_publication FOR ALL TABLES; INSERT INTO t VALUES (1)");
  await db.sql("SELECT pg_replication_slot_advance('debezium', pg_current_wal_lsn())");
  await rejects("ahead of the stored offset");
  {
    await using run = db.run({ "offset.mismatch.strategy": "trust_slot" }, committed);
    await db.sql("INSERT INTO t VALUES (2)");
    await run.untilCount(1);
  }
  await db.untilSlotsAreIdle();
  await db.sql("SELECT pg_drop_replication_slot('debezium')");
  await rejects("the replication slot debezium does not exist");
  await using run = db.run({ "snapshot.mode": "when_needed" }, committed);
  await run.untilCount(3);
  assertEquals(committed.records.map(summary), ["c 2", "r 1", "r 2"]);
}

async function writesDuringSnapshot(db: CdcDatabase): Promise<void> {
  await db.sql("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2)");
  await db.sql("INSERT INTO t VALUES (1, 'old'), (2, 'old')");
  await using run = db.run();
  await run.untilCount(1);
  assertEquals(run.progress.phase, "snapshot");
  await db.sql("UPDATE t SET v = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2");
  await assertRejects(() => db.sql("SET LOCAL lock_timeout = 1; TRUNCATE t"), RetriableError);
  await run.untilCount(7);
  const expected = ["r 1", "r 2", "r 1 old", "r 2 old", "u 1 new", "d 2", "tombstone"];
  assertEquals(run.committed.records.map(summary), expected);
}

async function blockedSnapshot(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  committed.requests = [{ id: "1", tables: ["public.t"] }];
  await using other = await db.server.connect();
  const { rows: [{ pid }] } = await other.query(
    "BEGIN; SELECT txid_current(), pg_backend_pid() AS pid",
  );
  await using run = db.run({ "status.update.interval.ms": "50" }, committed);
  const completed = run.until(({ results }) => results.length > 0);
  await db.until("SELECT count(*) > 0 FROM pg_locks WHERE NOT granted");
  const { cause, remedy } = await waitFor(() => {
    run.skippedMs += 1_000;
    return run.progress.blocker;
  }, "the blocker");
  assert(cause.includes(`process ${pid} (role postgres`), cause);
  const { activity, lagBytes, lagMs } = run.progress;
  assert(activity!.includes("waiting") && lagBytes !== undefined && lagMs !== undefined);
  await db.sql(remedy.split("`")[1]);
  await completed;
  await db.sql("INSERT INTO t VALUES (1)");
  await run.untilCount(2);
  assertEquals([run.progress.activity, run.progress.blocker], [undefined, undefined]);
}

async function markersPerTable(db: CdcDatabase): Promise<void> {
  await db.sql(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE z (id int PRIMARY KEY);
    INSERT INTO a VALUES (1), (2); INSERT INTO t VALUES (3), (4)`);
  const committed = await db.initialize();
  committed.requests = [{ id: "1", tables: ["public.a", "public.t", "public.z"] }];
  await using run = db.run({}, committed);
  await run.until(({ results }) => results.length > 0);
  const events = committed.records.slice(4)
    .map((each) =>
      ["source.table", "op", "source.snapshot"].map((path) => field(each, path)).join(" ")
    );
  assertEquals(events, [
    ...["a t true", "a r first", "a r last_in_data_collection"],
    ...["t t true", "t r first_in_data_collection", "z t true", "t r last"],
  ]);
}

async function interruptedSnapshot(db: CdcDatabase): Promise<void> {
  await db.sql("INSERT INTO t VALUES (1), (2)");
  const committed = new Committed();
  {
    await using run = db.run({}, committed);
    await run.untilCount(1);
  }
  await db.sql("DELETE FROM t WHERE id = 1");
  await using run = db.run({}, committed);
  await run.untilStreaming();
  await db.sql("INSERT INTO t VALUES (3)");
  await run.untilCount(5);
  assertEquals(committed.records.map(summary), ["r 1", "d 1", "tombstone", "r 2", "c 3"]);
  await db.until("SELECT count(*) = 1 FROM pg_replication_slots");
}

async function toastAfterInterruptedSnapshot(db: CdcDatabase): Promise<void> {
  await db.sql(`ALTER TABLE t ADD big text; ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
    INSERT INTO t SELECT i, 'a', repeat('x', 3000) FROM generate_series(1, 3) i;
    CREATE TABLE unread (LIKE t INCLUDING ALL); INSERT INTO unread SELECT * FROM t`);
  const config = {
    "snapshot.include.collection.list": "public.t",
    "unavailable.value.placeholder": "?",
    "tombstones.on.delete": "false",
  };
  const committed = new Committed();
  {
    await using run = db.run(config, committed);
    await run.untilCount(1);
  }
  const { length } = committed.records;
  await db.sql(`UPDATE t SET v = 'b' WHERE id = 3; UPDATE t SET id = 4 WHERE id = 1;
    UPDATE t SET big = 'y' WHERE id = 2; UPDATE unread SET v = 'b' WHERE id = 1`);
  await using run = db.run(config, committed);
  await run.untilStreaming();
  const records = committed.records.slice(length);
  const events = records.map((record) => summary(record).replace(/x+/, "x"));
  assertEquals(events, ["d 1", "u 2 a y", "u 1 b ?", "r 3 b x", "r 4 a x", "r 2 a y"]);
  assert(records[0].headers.every(({ key }) => key !== "__debezium.newkey"));
  await db.sql("UPDATE t SET v = 'c' WHERE id = 3");
  await run.untilCount(length + 7);
  assertEquals(summary(committed.records.at(-1)!), "u 3 c ?");
}

async function renamedTable(db: CdcDatabase): Promise<void> {
  await using run = db.run({ "table.include.list": "public.t" });
  await run.untilStreaming();
  await db.sql(`INSERT INTO t VALUES (1); ALTER TABLE t RENAME TO u; INSERT INTO u VALUES (2);
    ALTER TABLE u RENAME TO t; INSERT INTO t VALUES (3)`);
  await run.untilCount(2);
  assertEquals(run.committed.records.map(summary), ["c 1", "c 3"]);
  assertEquals(run.warnings, ["a table was renamed, and is no longer captured public.t public.u"]);
}

async function snapshotModes(db: CdcDatabase): Promise<void> {
  await db.sql("INSERT INTO t VALUES (1, 'a'), (2, 'b')");
  const once = {
    "snapshot.mode": "initial_only",
    "snapshot.select.statement.overrides": "public.t",
    "snapshot.select.statement.overrides.public.t": "SELECT v, id FROM t WHERE id > 1;",
  };
  const done = await db.initialize(once);
  assertEquals(done.records.map(summary), ["r 2 b"]);
  await using again = db.run(once, done);
  assertEquals([await again.next(), await db.sql(CONFIRMED)], [null, []]);

  const committed = await db.initialize({ "snapshot.mode": "never" });
  await db.sql("DELETE FROM t WHERE id = 2");
  {
    await using run = db.run({ "snapshot.mode": "always" }, committed);
    await run.untilCount(3);
    assertEquals(committed.records.map(summary), ["d 2", "tombstone", "r 1 a"]);
  }
  await db.untilSlotsAreIdle();
  await db.sql("SELECT pg_replication_slot_advance('debezium', pg_current_wal_lsn())");
  await db.sql("INSERT INTO t VALUES (3)");
  await using reset = db.run();
  await reset.untilStreaming();
  await db.sql("INSERT INTO t VALUES (4)");
  await reset.untilCount(3);
  assertEquals(reset.committed.records.map(summary), ["r 1 a", "r 3", "c 4"]);
}

postgresTest("PostgreSQL source: delivery", async (t) => {
  await using db = await CdcDatabase.start();
  const steps = {
    "restarts within interleaved COPY transactions lose and repeat nothing":
      interleavedTransactions,
    "a restart within a transaction continues its event numbers": transactionMetadata,
    "the slot advances only after a commit": confirmsOnlyCommitted,
    "a slot that a crash moves back repeats nothing": serverCrash,
    "an idle source lets the server shut down": serverShutdown,
    "a missing or advanced slot fails the task, unless the config allows it": lostPosition,
    "writes during the snapshot are streamed after it, once": writesDuringSnapshot,
    "a blocked snapshot names its blocker, and reports its lag": blockedSnapshot,
    "a requested snapshot empties one table at a time": markersPerTable,
    "an interrupted snapshot first streams the deletes that it would miss": interruptedSnapshot,
    "an interrupted snapshot is not followed by placeholders for rows that it may have missed":
      toastAfterInterruptedSnapshot,
    "a table that is renamed out of the include list is logged": renamedTable,
    "initial_only, never, always and reset offsets read the expected rows": snapshotModes,
  };
  for (const [name, step] of Object.entries(steps)) await db.step(t, name, () => step(db));
});
