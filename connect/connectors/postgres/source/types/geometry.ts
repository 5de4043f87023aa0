/** Converts PostgreSQL's geometric types, and those of PostGIS, to structs with well-known binary (WKB). */
import { Buffer } from "node:buffer";
import { type Schema, STRING, type StructSchema } from "../../../../data/schema.ts";
import { Struct } from "../../../../data/value.ts";
import { type ColumnType, columnType, plainSchema } from "./column_type.ts";

const Wkb = { POINT: 1, LINE_STRING: 2, POLYGON: 3 } as const;
const EWKB_HAS_SRID = 0x20000000;
/** Debezium declares these optional even for a `NOT NULL` column. */
const ALWAYS_OPTIONAL = ["Geometry", "Circle", "Line"];
const EMPTY_COLLECTION = "010700000000000000";

function structSchema(name: string, doc: string, fields: Record<string, Schema>): StructSchema {
  return {
    type: "struct",
    optional: ALWAYS_OPTIONAL.includes(name),
    name: `io.debezium.data.geometry.${name}`,
    version: name === "Geometry" ? 2 : 1,
    doc,
    fields: Object.entries(fields).map(([name, schema]) => ({ name, schema })),
  };
}

const DOUBLE = plainSchema("float64");
const srid = plainSchema("int32", true);
const wkb = plainSchema("bytes");
const extensions: Schema = { type: "map", optional: true, keys: STRING, values: STRING };
const POINT = structSchema("Point", "Geometry (POINT)", {
  x: DOUBLE,
  y: DOUBLE,
  wkb: plainSchema("bytes", true),
  srid,
});
const CIRCLE = structSchema("Circle", "Geometry (CIRCLE)", { center: POINT, radius: DOUBLE });
const LINE = structSchema("Line", "Geometry (LINE)", { a: DOUBLE, b: DOUBLE, c: DOUBLE });
const GEOMETRY = structSchema("Geometry", "Geometry", { wkb, srid, extensions });
const GEOGRAPHY = structSchema("Geography", "Geography", { wkb, srid });

function numbersIn(text: string): number[] {
  return text.match(/[^(),<>[\]{}]+/g)!.map(Number);
}

/** `header` has the geometry type and the counts that precede the coordinates. */
function encodeWkb(header: readonly number[], coordinates: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(1 + 4 * header.length + 8 * coordinates.length);
  const buffer = Buffer.from(bytes.buffer);
  let at = buffer.writeUInt8(1);
  for (const integer of header) at = buffer.writeUInt32LE(integer, at);
  for (const coordinate of coordinates) at = buffer.writeDoubleLE(coordinate, at);
  return bytes;
}

function point([x, y]: readonly number[]): Struct {
  return new Struct(POINT, [x, y, encodeWkb([Wkb.POINT], [x, y]), null]);
}

function lineString(coordinates: readonly number[], details: Record<string, string>): Struct {
  const bytes = encodeWkb([Wkb.LINE_STRING, coordinates.length / 2], coordinates);
  return new Struct(GEOMETRY, [bytes, null, new Map(Object.entries(details))]);
}

function polygon(ring: readonly number[], type: string): Struct {
  const bytes = encodeWkb([Wkb.POLYGON, 1, ring.length / 2], ring);
  return new Struct(GEOMETRY, [bytes, null, new Map([["type", type]])]);
}

function parseBox(text: string): Struct {
  const [x1, y1, x2, y2] = numbersIn(text);
  return polygon([x1, y1, x1, y2, x2, y2, x2, y1, x1, y1], "box");
}

function parsePolygon(text: string): Struct {
  const ring = numbersIn(text);
  const isClosed = ring[0] === ring.at(-2) && ring[1] === ring.at(-1);
  return polygon(isClosed ? ring : [...ring, ring[0], ring[1]], "polygon");
}

function parseCircle(text: string): Struct {
  const numbers = numbersIn(text);
  return new Struct(CIRCLE, [point(numbers), numbers[2]]);
}

function parseEwkb(text: string): [bytes: Uint8Array, srid: number | null] {
  const bytes = Uint8Array.fromHex(text);
  const view = new DataView(bytes.buffer);
  const isLittleEndian = bytes[0] !== 0;
  const hasSrid = (view.getUint32(1, isLittleEndian) & EWKB_HAS_SRID) !== 0;
  return [bytes, hasSrid ? view.getInt32(5, isLittleEndian) : null];
}

export const GEOMETRIC_TYPES: Readonly<Record<string, ColumnType>> = {
  point: columnType(POINT, (text) => point(numbersIn(text)), "0,0"),
  circle: columnType(CIRCLE, parseCircle, "0,0,0"),
  line: columnType(LINE, (text) => new Struct(LINE, numbersIn(text)), "0,1,0"),
  box: columnType(GEOMETRY, parseBox, "0,0,1,1"),
  polygon: columnType(GEOMETRY, parsePolygon, "0,0,1,0,0,1"),
  lseg: columnType(GEOMETRY, (text) => lineString(numbersIn(text), { type: "lseg" }), "0,0,1,0"),
  path: {
    schema: GEOMETRY,
    parse: (text) => lineString(numbersIn(text), { type: "path", closed: `${text[0] === "("}` }),
    zero: lineString([0, 0, 1, 0], { type: "path" }),
  },
  geometry: columnType(
    GEOMETRY,
    (text) => new Struct(GEOMETRY, [...parseEwkb(text), null]),
    EMPTY_COLLECTION,
  ),
  geography: columnType(
    GEOGRAPHY,
    (text) => new Struct(GEOGRAPHY, parseEwkb(text)),
    EMPTY_COLLECTION,
  ),
};
