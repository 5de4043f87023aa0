/** Converts Debezium's geometry structs to the text of PostgreSQL's geometric types and of PostGIS. */
import { DataError } from "../../../../data/errors.ts";
import { bytesOf, memberOf } from "../../../../data/members.ts";
import type { Value } from "../../../../data/value.ts";

/** The type code and the header size of well-known binary (WKB). A polygon has one ring. */
const LINE_STRING = { code: 2, headerBytes: 9 } as const;
const POLYGON = { code: 3, headerBytes: 13 } as const;
const POINT_BYTES = 16;

const numberText = (value: Value | undefined) => Object.is(value, -0) ? "-0" : String(value);

function coordinates(value: Value | undefined, ...names: readonly string[]): string {
  return names.map((name) => numberText(memberOf(value, name))).join(",");
}

function points(value: Value, shape: typeof LINE_STRING | typeof POLYGON): string[] {
  const bytes = bytesOf(memberOf(value, "wkb"));
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const isLittleEndian = bytes[0] === 1;
  const { code, headerBytes } = shape;
  const count = (bytes.length - headerBytes) / POINT_BYTES;
  const isValid = count >= 1 && view.getUint32(1, isLittleEndian) === code &&
    view.getUint32(headerBytes - 4, isLittleEndian) === count;
  if (!isValid) throw new DataError("the geometry does not have the shape of its column");
  const at = (offset: number) => numberText(view.getFloat64(headerBytes + offset, isLittleEndian));
  return Array.from({ length: count }, (_, index) => index * POINT_BYTES)
    .map((offset) => `(${at(offset)},${at(offset + 8)})`);
}

function postgisText(value: Value): string {
  const srid = memberOf(value, "srid") ?? null;
  return `${srid === null ? "" : `SRID=${srid};`}${bytesOf(memberOf(value, "wkb")).toHex()}`;
}

function pathText(value: Value): string {
  const isClosed = memberOf(memberOf(value, "extensions"), "closed") === "true";
  const list = points(value, LINE_STRING).join(",");
  return isClosed ? `(${list})` : `[${list}]`;
}

function boxText(value: Value): string {
  const [corner, , opposite] = points(value, POLYGON);
  return `${corner},${opposite}`;
}

/** A ring repeats its first point at the end, and a polygon does not. */
function polygonText(value: Value): string {
  const ring = points(value, POLYGON);
  return `(${(ring.length > 1 ? ring.slice(0, -1) : ring).join(",")})`;
}

/** The conversions by column type. They throw `DataError`. */
export const GEOMETRY_TEXTS: ReadonlyMap<string, (value: Value) => string> = new Map([
  ["point", (value: Value) => `(${coordinates(value, "x", "y")})`],
  ["line", (value: Value) => `{${coordinates(value, "a", "b", "c")}}`],
  ["circle", (value: Value) => {
    const center = coordinates(memberOf(value, "center"), "x", "y");
    return `<(${center}),${coordinates(value, "radius")}>`;
  }],
  ["lseg", (value: Value) => `[${points(value, LINE_STRING).join(",")}]`],
  ["path", pathText],
  ["box", boxText],
  ["polygon", polygonText],
  ["geometry", postgisText],
  ["geography", postgisText],
]);
