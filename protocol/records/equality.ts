/** Compares decoded records. */
import { bytesEqual } from "../../lib/bytes.ts";
import type { Record } from "./read.ts";

function isSameBlob(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : bytesEqual(a, b);
}

/** Compares keys, values and headers. */
export function hasSameContent(a: Record, b: Record): boolean {
  return isSameBlob(a.key, b.key) && isSameBlob(a.value, b.value) &&
    a.headers.length === b.headers.length &&
    a.headers.every(([key, value], i) =>
      bytesEqual(key, b.headers[i][0]) && isSameBlob(value, b.headers[i][1])
    );
}

export function isSameRecord(a: Record, b: Record): boolean {
  return a.offset === b.offset && a.timestamp === b.timestamp && hasSameContent(a, b);
}
