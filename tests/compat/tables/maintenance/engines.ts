/** Another engine changes the table between the planning and the commit of the sink's maintenance, or the reverse. */
import { isOwnSnapshot } from "../../../../connect/connectors/iceberg/offsets.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import type { TableReader } from "../../../support/connect/iceberg/readers.ts";
import { type Report, requireSame, requireTrue } from "../../report.ts";
import { Sink } from "./sink.ts";
import { EXPIRY_COMMIT, EXPIRY_STEPS, MERGE_COMMIT, MERGE_READ } from "./steps.ts";
import { range, type Table } from "./table.ts";
import { Tap } from "./tap.ts";

interface Work {
  readonly engine: "DuckDB" | "Spark";
  readonly statements: (table: string) => string[];
}

/** Runs the work at some point of the sink's commits, and returns its error if it fails. */
type Race = (sink: Sink, run: () => Promise<Error | null>, engineTap: Tap) => Promise<Error | null>;

const RETAINED_COUNT = 10;
/** The table then has enough small files for a merge. */
const FIRST_COMMITS = 21;
/** These include a merge, and expire every earlier snapshot. */
const LATER_COMMITS = 22;

/** One row of each of the first files, so that any merge has some. */
const isDeleted = (id: number): boolean => id < 2 * FIRST_COMMITS && id % 2 === 0;
const deletion = (table: string) =>
  `DELETE FROM lake.${table} WHERE id < ${2 * FIRST_COMMITS} AND id % 2 = 0`;

const sparkDelete = (mode: string): Work => ({
  engine: "Spark",
  statements: (table) => [
    `ALTER TABLE lake.${table} SET TBLPROPERTIES ('write.delete.mode' = '${mode}')`,
    deletion(table),
  ],
});

const procedure = (name: string, options = ""): Work => ({
  engine: "Spark",
  statements: (table) => [`CALL lake.system.${name}(table => '${table}'${options})`],
});

const WORKS: Readonly<Record<string, Work>> = {
  "DuckDB's DELETE": { engine: "DuckDB", statements: (table) => [deletion(table)] },
  "Spark's copy-on-write DELETE": sparkDelete("copy-on-write"),
  "Spark's merge-on-read DELETE": sparkDelete("merge-on-read"),
  "rewrite_data_files": procedure("rewrite_data_files"),
  "rewrite_manifests": procedure("rewrite_manifests"),
  "expire_snapshots": procedure("expire_snapshots", ", retain_last => 1"),
};

const during = (patterns: readonly RegExp[]): Race => async (sink, run) => {
  const { request, release, commit } = (await sink.reach(patterns))!;
  const before = await sink.table.load();
  const error = await run();
  const { refs } = await sink.table.load();
  release("forward");
  await commit;
  if (error !== null) throw error;
  if (
    MERGE_COMMIT.test(request) && refs.main!["snapshot-id"] !== before.refs.main!["snapshot-id"]
  ) {
    const { snapshots } = await sink.table.load();
    const isMerged = snapshots.some((each) =>
      isOwnSnapshot(each) && each["sequence-number"]! > before["last-sequence-number"]
    );
    requireTrue(!isMerged, "the sink did not abandon its merge");
  }
  return null;
};

const around = (interfere: (sink: Sink) => Promise<void>): Race => async (sink, run, engineTap) => {
  const trap = engineTap.hold([/^POST .*"(add-snapshot|remove-snapshots)"/s]);
  const result = run();
  const held = await Promise.race([trap, result]);
  requireTrue(held !== null && "release" in held, `the engine did not commit: ${held}`);
  await interfere(sink).finally(() => held.release("forward"));
  return await result;
};

async function mergeOnly(sink: Sink): Promise<void> {
  sink.msPerCommit = 0;
  const { release, commit } = (await sink.reach([MERGE_READ, MERGE_COMMIT]))!;
  release("forward");
  await commit;
  sink.msPerCommit = 1;
}

const RACES: Readonly<Record<string, Race>> = {
  "during a merge": during([MERGE_READ, MERGE_COMMIT]),
  "during an expiry": during([EXPIRY_COMMIT]),
  "during an expiry's deletions": during(EXPIRY_STEPS["the deletion of a manifest"]),
  "around a merge": around(mergeOnly),
  "around merges and expiries": around((sink) => sink.repeat(LATER_COMMITS)),
};

/** Returns the files that the sink has deleted, but not written. */
function watchDeletions({ tap }: Sink): string[] {
  const written = new Set<string | undefined>();
  const foreign: string[] = [];
  tap.onRequest = (request) => {
    written.add(/^PUT \/[^/]+\/(\S+) /.exec(request)?.[1]);
    for (const [, key] of request.matchAll(/<Key>(.*?)</g)) {
      if (!written.has(key)) foreign.push(key);
    }
  };
  return foreign;
}

/** Each snapshot must have each row up to its last one once, apart from those that an engine deletes. */
async function requireReadableHistory(table: Table, duckDb: TableReader): Promise<void> {
  await table.orphans();
  for (const { "snapshot-id": id } of (await table.load()).snapshots) {
    const ids = await table.ids(duckDb, id);
    const kept = (all: number[]) => all.filter((id) => !isDeleted(id)).join("\n");
    requireSame(kept(ids), kept(range(ids.at(-1)! + 1)), `snapshot ${id}`);
  }
}

/** The procedure skips files of the last day, so it gets a listing with old times. */
async function removeOrphans(table: Table, spark: TableReader): Promise<void> {
  const { location } = await table.load();
  const rows = [...(await table.files()).keys()]
    .map((path) => `('${location}/${path}', TIMESTAMP '2000-01-01')`);
  await spark.sql(
    `CREATE OR REPLACE TEMP VIEW listing (file_path, last_modified) AS VALUES ${rows}`,
  );
  await spark.sql(
    `CALL lake.system.remove_orphan_files(table => '${table.name}', file_list_view => 'listing')`,
  );
}

async function checkRace(
  lake: Lakehouse,
  engines: Readonly<Record<Work["engine"], TableReader>>,
  engineTap: Tap,
  work: Work,
  race: Race,
): Promise<string> {
  using sink = await Sink.start(lake, RETAINED_COUNT);
  const { table } = sink;
  const foreign = watchDeletions(sink);
  await sink.repeat(FIRST_COMMITS);
  const statements = work.statements(table.name);
  const last = statements.pop()!;
  for (const statement of statements) await engines[work.engine].sql(statement);
  const run = () => engines[work.engine].sql(last).then(() => null, (error: Error) => error);
  const error = await race(sink, run, engineTap);
  const hasDeleted = error === null && last.startsWith("DELETE");
  const expected = () => range(sink.rowCount).filter((id) => !(hasDeleted && isDeleted(id)));
  await table.requireIds([engines.DuckDB], expected());
  await requireReadableHistory(table, engines.DuckDB);
  await sink.repeat(LATER_COMMITS);
  await removeOrphans(table, engines.Spark);
  requireSame(`${await table.orphans()}`, "", "the orphan files");
  await sink.commit();
  await table.requireIds(Object.values(engines), expected());
  await requireReadableHistory(table, engines.DuckDB);
  requireSame(`${foreign}`, "", "the engine's files that the sink deleted");
  sink.requireNoWarnings();
  return error === null ? "it committed" : "it failed";
}

export async function checkEngines(report: Report, lake: Lakehouse): Promise<void> {
  using tap = new Tap();
  const options = { catalogUrl: await tap.listen(lake.catalogUrl) };
  await using DuckDB = await lake.startReader("DuckDB", options);
  await using Spark = await lake.startReader("Spark", options);
  for (const [workName, work] of Object.entries(WORKS)) {
    for (const [raceName, race] of Object.entries(RACES)) {
      await report.check(
        `maintenance: ${workName} ${raceName}`,
        () => checkRace(lake, { DuckDB, Spark }, tap, work, race),
      );
    }
  }
}
