/** Merged files have the rows and the statistics of their inputs, also after the table's schema has changed. */
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { type Report, requireTrue } from "../../report.ts";
import { CASES, EXISTING_TABLE_CASES, type TypeCase } from "../types/cases.ts";
import { NULL } from "../types/field_types.ts";
import { checkFilters, checkRows, flatColumns } from "../types/queries.ts";
import { type Dataset, generateDataset } from "../types/rows.ts";
import { Sink } from "./sink.ts";

const FILE_COUNT = 90;
const MERGED_FILES_MAX = 20;
/** The other readers take much longer per query than DuckDB. */
const FILTERED_COLUMNS = 6;

/** By case, the changes of the table between its small files and their merge. */
const ALTERATIONS: Readonly<Record<string, readonly string[]>> = {
  // The last record adds a new column with the dropped one's name.
  evolved: ["RENAME COLUMN old_ratio TO ratio", "DROP COLUMN added"],
  created_by_spark: [
    "ALTER COLUMN decimal9 TYPE decimal(12, 2)",
    "ALTER COLUMN decimal18 TYPE decimal(30, 2)",
    "ALTER COLUMN flag DROP NOT NULL",
    "ALTER COLUMN nested.b DROP NOT NULL",
    "ALTER COLUMN counts FIRST",
  ],
};

/** Writes small files without maintenance, and then the last record with it. Returns the expected rows. */
async function writeAndMerge(sink: Sink, dataset: Dataset): Promise<Dataset> {
  const { table, table: { lake } } = sink;
  const isEvolved = dataset.name === "evolved";
  await dataset.createTable?.(lake, table.name);
  const records = dataset.batches.flatMap(({ records }) => records);
  const last = records.pop()!;
  for (const size = Math.ceil(records.length / FILE_COUNT); records.length > 0;) {
    const batch = records.splice(0, size);
    await sink.commit(
      batch.map((text) => isEvolved ? text.replaceAll('"ratio"', '"old_ratio"') : text),
    );
  }
  for (const change of ALTERATIONS[dataset.name] ?? []) {
    await (await lake.reader("Spark")).sql(`ALTER TABLE lake.${table.name} ${change}`);
  }
  sink.restart({ "iceberg.tables.maintenance": "all" });
  await sink.commit([last]);
  sink.requireNoWarnings();
  const count = (await table.load()).snapshots.at(-1)!.summary!["total-data-files"];
  requireTrue(Number(count) <= MERGED_FILES_MAX, `${count} files remain`);
  if (!isEvolved) return dataset;
  // The last row of a dataset has only nulls.
  return { ...dataset, rows: dataset.rows.map((row) => ({ ...row, added: NULL })) };
}

async function checkCase(lake: Lakehouse, typeCase: TypeCase, seed: number): Promise<string> {
  const random = new SeededRandom(seed);
  using sink = await Sink.start(lake, FILE_COUNT, { "iceberg.tables.maintenance": "none" });
  const dataset = await writeAndMerge(sink, generateDataset({ ...typeCase, misfits: {} }, random));
  const flat = flatColumns(dataset);
  const comparable = flat.filter((name) => dataset.rows.some((row) => row[name] !== NULL));
  for (const name of ["DuckDB", "PyIceberg", "Spark"] as const) {
    if (name === "Spark" && dataset.hasTimeColumns) continue;
    const reading = {
      reader: await lake.reader(name),
      source: { table: sink.table.name },
      dataset,
    };
    const step = name === "DuckDB" ? 1 : Math.ceil(comparable.length / FILTERED_COLUMNS);
    await checkRows(reading, Object.keys(dataset.fields));
    await checkRows(reading, flat);
    await checkFilters(
      reading,
      comparable.filter((_, i) => (seed + i) % step === 0),
      random,
      false,
    );
  }
  return `${dataset.rows.length} rows of ${Object.keys(dataset.fields).length} columns`;
}

export async function checkMergedTypes(report: Report, lake: Lakehouse): Promise<void> {
  const seed = Number(Deno.env.get("COMPAT_TYPES_SEED") ?? report.seed);
  for (const each of [...CASES, ...EXISTING_TABLE_CASES]) {
    const name = `maintenance: merged files of ${each.name}, COMPAT_TYPES_SEED=${seed}`;
    await report.check(name, () => checkCase(lake, each, seed));
  }
}
