import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { gunzipSync, zstdDecompressSync } from "node:zlib";
import { parquetMetadata, parquetReadObjects } from "hyparquet";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { DataError } from "../data/errors.ts";
import type { Cell, Column, ColumnType, Row, SimpleKind } from "./columns.ts";
import { type ParquetCodec, writeParquet } from "./parquet_file.ts";
import { RowEncoder } from "./parquet_rows.ts";

const CODECS: ParquetCodec[] = ["none", "snappy", "gzip", "zstd"];

function column(name: string, type: ColumnType | SimpleKind, required = false): Column {
  return { id: 1, name, required, type: typeof type === "string" ? { kind: type } : type };
}

const listOf = (type: ColumnType | SimpleKind): ColumnType => (
  { kind: "list", element: column("element", type) }
);

async function write(
  columns: readonly Column[],
  rows: readonly Row[],
  codec: ParquetCodec = "none",
  signal = new AbortController().signal,
) {
  const encoder = new RowEncoder(columns);
  const encoded = Buffer.concat(rows.map((row) => encoder.encode(row)));
  const result = await writeParquet(columns, encoded, { codec, signal });
  const file = result.bytes.slice().buffer;
  const metadata = parquetMetadata(file);
  const chunks = metadata.row_groups[0].columns.map((chunk) => chunk.meta_data!);
  const groupSizes = metadata.row_groups.map((group) => Number(group.num_rows));
  const compressors = {
    GZIP: (bytes: Uint8Array) => new Uint8Array(gunzipSync(bytes)),
    ZSTD: (bytes: Uint8Array) => new Uint8Array(zstdDecompressSync(bytes)),
  };
  const read = () => parquetReadObjects({ file, compressors, utf8: false });
  return { ...result, chunks, groupSizes, read };
}

const PRIMITIVES: Partial<Record<ColumnType["kind"], fc.Arbitrary<Cell>>> = {
  boolean: fc.boolean(),
  int: fc.integer(),
  long: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  float: fc.float(),
  double: fc.double(),
  string: fc.string({ unit: "grapheme" }),
  binary: fc.uint8Array(),
};

function anyColumn(name: string, depth: number): fc.Arbitrary<Column> {
  const child = (name: string) => anyColumn(name, depth - 1);
  const primitive = fc.constantFrom(...Object.keys(PRIMITIVES) as SimpleKind[]);
  const key = column("key", "int", true);
  const type: fc.Arbitrary<ColumnType | SimpleKind> = depth === 0 ? primitive : fc.oneof(
    primitive,
    fc.tuple(child("a"), child("b")).map((fields): ColumnType => ({ kind: "struct", fields })),
    child("element").map((element): ColumnType => ({ kind: "list", element })),
    child("value").map((value): ColumnType => ({ kind: "map", key, value })),
  );
  return fc.tuple(type, fc.boolean()).map(([type, required]) => column(name, type, required));
}

function anyValue(type: ColumnType): fc.Arbitrary<Cell> {
  if (type.kind === "struct") return fc.tuple(...type.fields.map(anyCell));
  if (type.kind === "list") return fc.array(anyCell(type.element), { maxLength: 3 });
  if (type.kind !== "map") return PRIMITIVES[type.kind]!;
  return fc.array(anyCell(type.value), { maxLength: 3 }).map((values) => [...values.entries()]);
}

function anyCell({ type, required }: Column): fc.Arbitrary<Cell> {
  return required ? anyValue(type) : fc.option(anyValue(type), { freq: 3 });
}

/** Converts a value of the reader. */
function cellOf({ type }: Column, value: unknown): Cell {
  if (value === null || value === undefined) return null;
  const object = value as Record<string, unknown>;
  if (type.kind === "struct") return type.fields.map((field) => cellOf(field, object[field.name]));
  if (type.kind === "list") return Object.values(object).map((item) => cellOf(type.element, item));
  if (type.kind !== "map") return value as Cell;
  return Object.entries(object).map(([key, item]) => [Number(key), cellOf(type.value, item)]);
}

Deno.test("Parquet: nested rows come back equal with each codec, and give the same bytes twice", async () => {
  const tables = fc.tuple(anyColumn("x", 3), anyColumn("y", 1)).chain((columns) =>
    fc.array(fc.tuple(...columns.map(anyCell)), { minLength: 1 }).map((rows) => ({ columns, rows }))
  );
  // Repeated rows make the writer use dictionaries.
  const inputs = [tables, fc.constantFrom(1, 10), fc.constantFrom(...CODECS)] as const;
  await fc.assert(fc.asyncProperty(...inputs, async ({ columns, rows: distinct }, count, codec) => {
    const rows = Array.from({ length: count }, () => distinct).flat();
    const { bytes, read } = await write(columns, rows, codec);
    const found = (await read()).map((row) => columns.map((each) => cellOf(each, row[each.name])));
    assertEquals(found, rows);
    assertEquals((await write(columns, rows, codec)).bytes, bytes);
  }));
});

Deno.test("Parquet: repeated zeros keep their signs, and a chunk with NaN has no bounds", async () => {
  const rows = Array.from({ length: 100 }, (_, i) => i % 2 === 0 ? [0, 1] : [-0, NaN]);
  const { chunks, read } = await write([column("a", "double"), column("b", "float")], rows);
  assert((await read()).every(({ a }, i) => Object.is(a, rows[i][0])));
  const bounds = chunks.map(({ statistics }) => [statistics!.min_value, statistics!.max_value]);
  assertEquals(bounds, [[-0, 0], [undefined, undefined]]);
});

Deno.test("Parquet: a chunk of UUIDs has no bounds", async () => {
  const { statistics } = (await write([column("a", "uuid")], [[new Uint8Array(16)]])).chunks[0];
  assertEquals([statistics!.min_value, statistics!.max_value], [undefined, undefined]);
});

Deno.test("Parquet: a nested boolean is plain, its sibling has a dictionary, and names are arbitrary", async () => {
  const fields = [column("__proto__", "boolean"), column("a.b", "string")];
  const rows = Array.from({ length: 100 }, () => [[true, "text"]]);
  const { chunks } = await write([column("constructor", { kind: "struct", fields })], rows);
  assertEquals(chunks.map((chunk) => [...chunk.path_in_schema, chunk.encodings.at(-1)]), [
    ["constructor", "__proto__", "PLAIN"],
    ["constructor", "a.b", "RLE_DICTIONARY"],
  ]);
});

Deno.test("Parquet: truncated string bounds enclose the values in UTF-8 order", async () => {
  const rows = [["😀".repeat(9)], ["\uffff".repeat(9)]];
  const { min_value, max_value } = (await write([column("a", "string")], rows)).chunks[0]
    .statistics!;
  assertEquals([min_value, max_value], ["\uffff".repeat(5), "😀😀😀😁"]);
});

Deno.test("Parquet: each decimal precision holds its extremes", async () => {
  for (let precision = 1; precision <= 38; precision++) {
    const upper = 10n ** BigInt(precision) - 1n;
    const columns = [column("a", { kind: "decimal", precision, scale: 0 })];
    const { statistics, read } = await write(columns, [[upper], [-upper], [-1n]]);
    assertEquals(statistics[0].bounds, { lower: -upper, upper });
    assertEquals((await read()).map(({ a }) => a), [upper, -upper, -1n].map(Number));
  }
});

Deno.test("Parquet: row groups are bounded by values and bytes, and statistics cover all groups", async () => {
  const columns = [column("a", "int"), column("b", listOf("int")), column("c", "long")];
  const rows = [0, 10, null, null, -9].map((a) => [a, Array(20_000).fill(null), null]);
  const { groupSizes, rowCount, statistics } = await write(columns, rows);
  assertEquals([groupSizes, rowCount], [[2, 2, 1], 5]);
  assertEquals(statistics.map(({ nullCount, bounds }) => ({ nullCount, bounds })), [
    { nullCount: 2, bounds: { lower: -9n, upper: 10n } },
    { nullCount: 5, bounds: null },
  ]);
  const texts = ["x".repeat(9_000_000), "y"];
  const large = await write([column("a", "string")], texts.map((text) => [text]), "zstd");
  assertEquals([large.groupSizes, (await large.read()).map(({ a }) => a)], [[1, 1], texts]);
});

Deno.test("Parquet: a row with too many values is rejected, and leaves nothing behind", () => {
  const fields = Array.from({ length: 1000 }, (_, i) => column(`f${i}`, "int"));
  const encoder = new RowEncoder([column("a", listOf({ kind: "struct", fields }))]);
  const before = encoder.encode([[]]);
  assertThrows(() => encoder.encode([Array(3000).fill(null)]), DataError, "more than");
  assertEquals(encoder.encode([[]]), before);
});

Deno.test("Parquet: a timer can abort a large file", async () => {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new Error("stopped")));
  const rows = Array(10).fill([Array(40_000).fill(1)]);
  const writing = write([column("a", listOf("int"))], rows, "none", controller.signal);
  await assertRejects(() => writing, Error, "stopped");
});

// After an offset reset, the S3 sink recognizes its objects by their bytes.
Deno.test("Parquet: an upgrade of the library does not change the bytes", async () => {
  const columns = [column("a", "timestamptz"), column("b", listOf("string")), column("c", "float")];
  const rows = Array.from({ length: 100 }, (_, i) => [BigInt(i), [`v${i % 3}`, null], i / 2]);
  const { bytes } = await write(columns, rows, "snappy");
  assertEquals(createHash("sha256").update(bytes).digest("hex").slice(0, 16), "340322e7319b3d80");
});
