/** Compares a reader's results with the generated rows. */
import { isDeepStrictEqual } from "node:util";
import type { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type {
  Datum,
  Filter,
  Source,
  TableReader,
} from "../../../support/connect/iceberg/readers.ts";
import { requireTrue } from "../../report.ts";
import { FLOAT, isFlat, NULL, pick, type Sample } from "./field_types.ts";
import { compare, type Dataset } from "./rows.ts";

export interface Reading {
  readonly reader: TableReader;
  readonly source: Source;
  readonly dataset: Dataset;
}

const SIGNS = { "<": -1, "=": 0, ">": 1 } as const;
const REPORTED_MAX = 20;

const show = (datum: Datum) =>
  Deno.inspect(datum, { breakLength: Infinity, strAbbreviateSize: 60 });

export function flatColumns({ fields }: Dataset): string[] {
  return Object.keys(fields).filter((name) => isFlat(fields[name]));
}

function requireNone(differences: readonly string[]): void {
  requireTrue(differences.length === 0, differences.slice(0, REPORTED_MAX).join("\n"));
}

/** PyIceberg 0.12 returns a null list of structs as empty. PyArrow and the other readers do not. */
function nullOf({ reader, source, dataset }: Reading, column: string): Datum {
  const { items } = dataset.fields[column].schema as { items?: { type: string } };
  return reader.name === "PyIceberg" && "table" in source && items?.type === "struct" ? [] : null;
}

export async function checkRows(
  reading: Reading,
  columns: readonly string[],
): Promise<string> {
  const { reader, source, dataset: { rows } } = reading;
  const found = await reader.select(source, ["id", ...columns]);
  found.sort((a, b) => Number(a.id) - Number(b.id));
  requireTrue(found.length === rows.length, `${found.length} rows, not ${rows.length}`);
  requireTrue(found.every(({ id }, i) => id === BigInt(i)), "an ID is missing");
  requireNone(columns.flatMap((column) => {
    const expected = rows.map((row) => row[column].datum ?? nullOf(reading, column));
    const id = expected.findIndex((datum, i) => !isDeepStrictEqual(found[i][column], datum));
    return id < 0
      ? []
      : `${column} of row ${id} is ${show(found[id][column])}, not ${show(expected[id])}`;
  }));
  return `${rows.length} rows of ${columns.length} columns`;
}

/** PyIceberg and PyArrow follow IEEE 754, in which NaN is neither less nor greater than a number. */
function isUnordered({ name }: TableReader, { order }: Sample): boolean {
  return name === "PyIceberg" && Number.isNaN(order);
}

function filtersOf(
  { reader, dataset }: Reading,
  column: string,
  random: SeededRandom,
  usesAllEdges: boolean,
): Filter[] {
  const samples = dataset.rows.map((row) => row[column]);
  const values = samples.filter((sample) => sample !== NULL).sort(compare);
  const { edges } = dataset.fields[column];
  // A bound that is too narrow loses an extreme value first.
  const extremes = [values[0], values.at(-1)!];
  const zerosAndNaN = edges.filter(({ datum }) => datum === 0 || Number.isNaN(datum));
  const others = [pick(random, values), ...usesAllEdges ? edges : zerosAndNaN];
  const ordered = others.filter((sample) => !isUnordered(reader, sample));
  const comparisons = (test: Filter["test"], literals: Sample[]) =>
    [...new Set(literals)].map((sample) => ({ column, test, row: samples.indexOf(sample) }));
  return [
    { column, test: "IS NULL" },
    { column, test: "IS NOT NULL" },
    ...comparisons("=", [...extremes, ...others]),
    ...comparisons("<", ordered),
    ...comparisons(">", ordered),
  ];
}

/**
 * DuckDB 1.5 and PyIceberg 0.12 cast a literal to each data file's type, whichever program wrote it. Both
 * round a double for a column that was a float, and PyIceberg mishandles a literal that is out of range.
 */
function isReaderBug({ reader, source, dataset }: Reading, { column, row }: Filter): boolean {
  if (row === undefined || reader.name === "Spark" || !("table" in source)) return false;
  const { datum } = dataset.rows[row][column];
  const { edges, schema } = dataset.earlierFields?.[column] ?? dataset.fields[column];
  const isFloat = typeof datum === "number" && edges === FLOAT.edges;
  if (isFloat && !Object.is(Math.fround(datum), datum)) return true;
  if (reader.name === "DuckDB") return false;
  if (isFloat) return Math.abs(datum) === Infinity;
  return typeof datum === "bigint" && schema.type === "int32" && BigInt.asIntN(32, datum) !== datum;
}

function matches(
  { reader, dataset: { rows } }: Reading,
  { column, test, row }: Filter,
  id: number,
): boolean {
  const sample = rows[id][column];
  if (test === "IS NULL") return sample === NULL;
  if (test === "IS NOT NULL") return sample !== NULL;
  if (sample === NULL || test !== "=" && isUnordered(reader, sample)) return false;
  return compare(sample, rows[row!][column]) === SIGNS[test];
}

/** Wrong statistics make a reader skip files or row groups, which only a filter reveals. */
export async function checkFilters(
  reading: Reading,
  columns: readonly string[],
  random: SeededRandom,
  usesAllEdges: boolean,
): Promise<string> {
  const { reader, source, dataset: { rows } } = reading;
  const filters = columns.flatMap((column) => filtersOf(reading, column, random, usesAllEdges))
    .filter((filter) => !isReaderBug(reading, filter));
  const results = await reader.filter(source, filters);
  requireNone(filters.flatMap((filter, i) => {
    const expected = [...rows.keys()].filter((id) => matches(reading, filter, id));
    if (isDeepStrictEqual(results[i], expected)) return [];
    const { column, test, row } = filter;
    const literal = row === undefined ? "" : ` ${show(rows[row][column].datum)}`;
    const [wrong] = new Set(expected).symmetricDifference(new Set(results[i]));
    return `${column} ${test}${literal} returns ${
      results[i].length
    } rows, not ${expected.length}; ` +
      `see row ${wrong}: ${show(rows[wrong]?.[column].datum)}`;
  }));
  return `${filters.length} filters`;
}
