/**
 * Reproduces the iteration order of Java's `HashMap` and `HashSet`.
 *
 * Kafka's assignors iterate over such maps. If partitions do not divide evenly, this order decides
 * which members get an extra one and which partitions move. Matching it gives a group the same
 * assignment on Takhin as on Kafka. The order depends only on the IDs, not on the join order.
 */
import { uuidToBytes } from "../../../../protocol/codec/uuid.ts";

const CAPACITY_MIN = 16;

/** The table doubles when its entries exceed this fraction of its slots. */
const LOAD_FACTOR = 0.75;

/**
 * Sorts items by hash slot, keeping insertion order within a slot. `sizedFor` is the number of
 * entries that the table is sized for: the item count by default, or one more for a `HashSet`
 * copied from a collection (in JDK 17).
 */
export function hashOrder<T>(
  items: Iterable<T>,
  hashOf: (item: T) => number,
  sizedFor?: number,
): T[] {
  const all = [...items];
  let capacity = CAPACITY_MIN;
  while ((sizedFor ?? all.length) > capacity * LOAD_FACTOR) capacity *= 2;
  return all
    .map((item) => ({ item, slot: slotOf(hashOf(item), capacity) }))
    .sort((a, b) => a.slot - b.slot)
    .map(({ item }) => item);
}

function slotOf(hash: number, capacity: number): number {
  return (hash ^ (hash >>> 16)) & (capacity - 1);
}

/** `String.hashCode`. */
export function hashOfString(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0;
  return hash;
}

const scratch = new DataView(new ArrayBuffer(16));
const scratchBytes = new Uint8Array(scratch.buffer);

/** `Uuid.hashCode`. */
export function hashOfUuid(uuid: string): number {
  uuidToBytes(uuid, scratchBytes, 0);
  return scratch.getInt32(0) ^ scratch.getInt32(4) ^ scratch.getInt32(8) ^ scratch.getInt32(12);
}

/** `Uuid.compareTo`, which compares two signed 64-bit halves. */
export function compareUuids(a: string, b: string): number {
  uuidToBytes(a, scratchBytes, 0);
  const highA = scratch.getBigInt64(0);
  const lowA = scratch.getBigInt64(8);
  uuidToBytes(b, scratchBytes, 0);
  const highB = scratch.getBigInt64(0);
  const lowB = scratch.getBigInt64(8);
  if (highA !== highB) return highA < highB ? -1 : 1;
  return lowA < lowB ? -1 : lowA > lowB ? 1 : 0;
}
