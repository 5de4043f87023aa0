/** The header with which a repartition record names its writer and its order time (ADR 47). It is the last one. */
import type { Writer } from "../../../protocol/codec/writer.ts";
import type { RecordCursor } from "../../../protocol/records/record_cursor.ts";

/** The writer takes one byte, and a commit's metadata must have room for the position of each. */
export const WRITERS_MAX = 256;

const NAME = new TextEncoder().encode("takhin.order");
const TIME_BYTES = 8;
const VALUE_BYTES = 1 + TIME_BYTES;

/** The encoded header up to its value. Lengths are zigzag varints. */
const PREFIX = Uint8Array.of(NAME.length * 2, ...NAME, VALUE_BYTES * 2);

const scratch = new DataView(new ArrayBuffer(TIME_BYTES));

export function writeStamp(writer: Writer, partition: number, orderTime: number): void {
  writer.raw(PREFIX);
  writer.int8(partition % WRITERS_MAX);
  writer.float64(orderTime);
}

/** Returns the writer of the cursor's record, or -1 if it has no stamp. */
export function stampedWriter(data: Uint8Array, { headersStart, recordEnd }: RecordCursor): number {
  const start = recordEnd - VALUE_BYTES - PREFIX.length;
  if (start < headersStart) return -1;
  for (let i = 0; i < PREFIX.length; i++) if (data[start + i] !== PREFIX[i]) return -1;
  return data[recordEnd - VALUE_BYTES];
}

/** The cursor's record must have a stamp. */
export function stampedTime(data: Uint8Array, { recordEnd }: RecordCursor): number {
  for (let i = 0; i < TIME_BYTES; i++) scratch.setUint8(i, data[recordEnd - TIME_BYTES + i]);
  return scratch.getFloat64(0);
}
