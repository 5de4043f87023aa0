/** The stored form of a record's headers: each key and value follows its int32 length, which is -1 for null. */
import { withoutSchemaId } from "../../../client/schema_registry/wire_format.ts";
import type { RawHeaders } from "../model/plan.ts";

const LENGTH_BYTES = 4;

export const NO_HEADERS: RawHeaders = Object.freeze([]);

export function encodeHeaders(headers: RawHeaders): Uint8Array {
  const parts = headers.flat();
  const size = parts.reduce((sum, part) => sum + LENGTH_BYTES + (part?.length ?? 0), 0);
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  let offset = 0;
  for (const part of parts) {
    view.setInt32(offset, part?.length ?? -1);
    if (part !== null) bytes.set(part, offset + LENGTH_BYTES);
    offset += LENGTH_BYTES + (part?.length ?? 0);
  }
  return bytes;
}

export function decodeHeaders(bytes: Uint8Array): RawHeaders {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let offset = 0;
  function next(): Uint8Array | null {
    const length = view.getInt32(offset);
    const start = offset + LENGTH_BYTES;
    offset = start + Math.max(0, length);
    return length < 0 ? null : bytes.subarray(start, offset);
  }
  const headers: [Uint8Array, Uint8Array | null][] = [];
  while (offset < bytes.length) headers.push([next()!, next()]);
  // A window's result is not the record that these headers arrived with.
  return withoutSchemaId(withoutSchemaId(headers, true), false);
}
