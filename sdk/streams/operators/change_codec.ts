/**
 * The values in the repartition topic of a regrouped table: the lengths of the added and the removed value as two
 * big-endian int32, where -1 is null, and then the bytes of both.
 */
import type { Codec } from "../api.d.ts";

/** The value to add to a group and the value to subtract from it. At most one of them is null. */
export interface Change {
  readonly added: unknown;
  readonly removed: unknown;
}

type Parts = [added: Uint8Array | null, removed: Uint8Array | null];

const LENGTH_BYTES = 4;
const HEADER_BYTES = 2 * LENGTH_BYTES;

export function changeCodec(inner: Codec<unknown>): Codec<unknown> {
  const encode = (value: unknown): Uint8Array | null => value === null ? null : inner.encode(value);
  const decode = (part: Uint8Array | null): unknown => part && (inner.decode(part) ?? null);
  const load = (part: Uint8Array | null) => part === null ? undefined : inner.load?.(part);
  return {
    format: `change(${inner.format})`,
    encode(change: unknown): Uint8Array {
      const { added, removed } = change as Change;
      const first = encode(added);
      // The codec may overwrite its result in the second call.
      return join([first && removed !== null ? new Uint8Array(first) : first, encode(removed)]);
    },
    decode(bytes: Uint8Array): Change {
      const [added, removed] = split(bytes);
      return { added: decode(added), removed: decode(removed) };
    },
    bind: inner.bind && (async (target) => changeCodec(await inner.bind!(target))),
    load: inner.load && ((bytes) => {
      // A failure of `load` stops the application, so it is left to `decode` to reject invalid bytes.
      const loads = (trySplit(bytes) ?? []).map(load).filter((promise) => promise !== undefined);
      return loads.length === 0 ? undefined : Promise.all(loads).then(() => {});
    }),
  };
}

function join([added, removed]: Parts): Uint8Array {
  const removedStart = HEADER_BYTES + (added?.length ?? 0);
  const bytes = new Uint8Array(removedStart + (removed?.length ?? 0));
  const view = new DataView(bytes.buffer);
  view.setInt32(0, added?.length ?? -1);
  view.setInt32(LENGTH_BYTES, removed?.length ?? -1);
  if (added !== null) bytes.set(added, HEADER_BYTES);
  if (removed !== null) bytes.set(removed, removedStart);
  return bytes;
}

function split(bytes: Uint8Array): Parts {
  const parts = trySplit(bytes);
  if (parts !== null) return parts;
  throw new Error(
    `A value of ${bytes.length} bytes is not a table update: ` +
      "only the application may write to its repartition topics",
  );
}

function trySplit(bytes: Uint8Array): Parts | null {
  if (bytes.length < HEADER_BYTES) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES);
  const addedLength = view.getInt32(0);
  const removedLength = view.getInt32(LENGTH_BYTES);
  const removedStart = HEADER_BYTES + Math.max(addedLength, 0);
  if (removedStart + Math.max(removedLength, 0) !== bytes.length) return null;
  return [
    addedLength < 0 ? null : bytes.subarray(HEADER_BYTES, removedStart),
    removedLength < 0 ? null : bytes.subarray(removedStart),
  ];
}
