import { assertEquals, assertRejects } from "../../../../lib/testing/assert.ts";
import { CdcDatabase, summary } from "../../../../tests/support/connect/cdc/cdc_database.ts";
import type { Committed } from "../../../../tests/support/connect/cdc/source_run.ts";
import { postgresTest } from "../../../../tests/support/connect/postgres.ts";
import { TaskProblemError } from "../../../data/task_problem.ts";

/** Writes WAL that has no published change. */
const FILL_WAL = "CREATE TABLE filler (); DROP TABLE filler; SELECT pg_switch_wal()";

async function capture(db: CdcDatabase, committed: Committed, id: number): Promise<void> {
  await using run = db.run({}, committed);
  await db.sql(`INSERT INTO t VALUES (${id})`);
  await run.until(({ records, offset }) =>
    records.map(summary).includes(`c ${id}`) && !("tx_commit_lsn" in offset!)
  );
}

/** Returns the state of a source that has captured row 2, which the database no longer has. */
async function restore(db: CdcDatabase, timeline: "same" | "new"): Promise<Committed> {
  const committed = await db.initialize();
  await db.server.stop();
  await using backup = await db.server.backUp();
  await db.restart();
  await db.sql(FILL_WAL);
  await capture(db, committed, 2);
  await db.server.crash();
  await db.server.restore(backup);
  if (timeline === "new") await db.server.requestNewTimeline();
  await db.restart();
  return committed;
}

async function passOffset(db: CdcDatabase, { offset }: Committed): Promise<void> {
  await db.until(`${FILL_WAL}; SELECT pg_current_wal_flush_lsn() - '0/0' > ${offset!.lsn}`);
  await db.sql("INSERT INTO t VALUES (4)");
}

async function expectGap(db: CdcDatabase, committed: Committed, cause: string): Promise<void> {
  await using run = db.run({}, committed);
  const count = committed.records.length + 1;
  const error = await assertRejects(() => run.untilCount(count), TaskProblemError, cause);
  assertEquals(error.problem.code, "database_restored");
}

async function reportedGap(db: CdcDatabase): Promise<void> {
  const committed = await restore(db, "same");
  // Offsets of earlier releases have no identity.
  committed.offset = { lsn: committed.offset!.lsn };
  await expectGap(db, committed, "WAL ends at");
  await passOffset(db, committed);
  await expectGap(db, committed, "WAL ends at");
  const [lsn] = await db.sql("SELECT pg_current_wal_flush_lsn() - '0/0'");
  committed.offset = { ...committed.offset, lsn: Number(lsn) };
  await capture(db, committed, 5);
}

async function lostTransaction(db: CdcDatabase): Promise<void> {
  const committed = await restore(db, "same");
  await passOffset(db, committed);
  await expectGap(db, committed, "other transactions");
}

async function missedTransaction(db: CdcDatabase): Promise<void> {
  const committed = await restore(db, "same");
  // The offset of an idle source advances without a commit.
  committed.offset = { ...committed.offset, lsn_commit: null };
  await db.sql("INSERT INTO t VALUES (3)");
  await passOffset(db, committed);
  await expectGap(db, committed, "other transactions");
  {
    await using run = db.run({ "snapshot.mode": "when_needed" }, committed);
    await run.until(({ records }) => records.map(summary).includes("r 4"));
    await run.untilStreaming();
  }
  await capture(db, committed, 5);
}

async function newTimeline(db: CdcDatabase): Promise<void> {
  const committed = await restore(db, "new");
  await passOffset(db, committed);
  await expectGap(db, committed, "timeline 2 left timeline 1");
  committed.offset = { ...committed.offset, timeline: 3 };
  await expectGap(db, committed, "does not descend from timeline 3");
  committed.offset = { ...committed.offset, system_id: "1" };
  await expectGap(db, committed, "system identifier");
}

async function losslessPromotion(db: CdcDatabase): Promise<void> {
  const committed = await db.initialize();
  await capture(db, committed, 0);
  {
    await using run = db.run({}, committed);
    await db.sql("INSERT INTO t SELECT generate_series(1, 999)");
    await run.untilCount(2);
  }
  const timeline = Number(committed.offset!.timeline);
  await db.server.crash();
  await db.server.requestNewTimeline();
  await db.restart();
  await capture(db, committed, 1000);
  assertEquals([committed.records.length, committed.offset!.timeline], [1001, timeline + 1]);
}

async function shutdownUnderBackpressure(db: CdcDatabase): Promise<void> {
  await using run = db.run();
  await run.untilStreaming();
  await db.sql("INSERT INTO t SELECT generate_series(1, 5000)");
  await run.untilCount(1);
  await db.server.stop();
  await db.restart();
  await capture(db, run.committed, 0);
  assertEquals(run.committed.records.length, 5001);
}

postgresTest("PostgreSQL source: restores and restarts of the server", async (t) => {
  await using db = await CdcDatabase.start();
  const steps = {
    "a gap stays reported after the WAL passes the offset, until the LSN is changed": reportedGap,
    "a restore is found by a captured transaction that the WAL lacks": lostTransaction,
    "a restore is found by a new transaction before the offset": missedTransaction,
    "an offset outside the server's history fails the task": newTimeline,
    "a promotion that loses nothing resumes within a transaction": losslessPromotion,
    "a source whose batches are not pulled lets the server shut down": shutdownUnderBackpressure,
  };
  for (const [name, step] of Object.entries(steps)) await db.step(t, name, () => step(db));
});
