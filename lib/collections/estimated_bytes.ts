/** Estimates the memory of plain data, for limits on state. The result does not depend on the runtime. */

const FIELD_BYTES = 8;
const OBJECT_BYTES = 16;

/** `value` must be a tree of objects, arrays, byte arrays and primitives. A character counts as one byte. */
export function estimatedBytes(value: unknown): number {
  if (typeof value === "string" || value instanceof Uint8Array) return OBJECT_BYTES + value.length;
  if (typeof value !== "object" || value === null) return 0;
  let bytes = OBJECT_BYTES;
  for (const field of Array.isArray(value) ? value : Object.values(value)) {
    bytes += FIELD_BYTES + estimatedBytes(field);
  }
  return bytes;
}
