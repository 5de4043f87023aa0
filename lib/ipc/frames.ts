/**
 * The framing of a channel: two little-endian uint32 sizes, a serialized value, and
 * raw bytes. Bulk data travels in the raw part, which the sender does not copy.
 */
import { deserialize, serialize } from "./values.ts";

const PREFIX_BYTES = 8;

/** The limit for each part of a frame. It also detects most text that was printed to the pipe. */
const PART_BYTES_MAX = 512 * 1024 * 1024;

/** Up to this size, a copy is cheaper than a second write. */
const COPIED_BYTES_MAX = 16 * 1024;

export interface Frame {
  readonly value: unknown;
  /** Has its own buffer. */
  readonly bytes: Uint8Array;
}

function requireSizes(valueBytes: number, rawBytes: number): void {
  const size = Math.max(valueBytes, rawBytes);
  if (size <= PART_BYTES_MAX) return;
  throw new RangeError(`a message of ${size} bytes exceeds the limit of ${PART_BYTES_MAX}`);
}

/** Returns the chunks to write. Throws if the value is circular or the frame is too large. */
export function encodeFrame({ value, bytes }: Frame): Uint8Array[] {
  const serialized = serialize(value);
  requireSizes(serialized.length, bytes.length);
  const isCopied = bytes.length <= COPIED_BYTES_MAX;
  const rawStart = PREFIX_BYTES + serialized.length;
  const head = new Uint8Array(rawStart + (isCopied ? bytes.length : 0));
  const view = new DataView(head.buffer);
  view.setUint32(0, serialized.length, true);
  view.setUint32(4, bytes.length, true);
  head.set(serialized, PREFIX_BYTES);
  if (!isCopied) return [head, bytes];
  head.set(bytes, rawStart);
  return [head];
}

export class FrameDecoder {
  /** The prefix of the current frame and, once that is complete, its two other parts. */
  private readonly parts = [new Uint8Array(PREFIX_BYTES)];
  private part = 0;
  private filled = 0;

  /** Yields the frames that `chunk` completes. Throws if the stream is corrupt. */
  *decode(chunk: Uint8Array): Generator<Frame> {
    const { parts } = this;
    for (let at = 0;;) {
      const target = parts[this.part];
      const length = Math.min(target.length - this.filled, chunk.length - at);
      target.set(chunk.subarray(at, at + length), this.filled);
      at += length;
      this.filled += length;
      if (this.filled < target.length) return;
      this.filled = 0;
      if (this.part === 0) this.allocateParts();
      if (++this.part < parts.length) continue;
      this.part = 0;
      const [serialized, bytes] = parts.splice(1);
      yield { value: deserialize(serialized), bytes };
    }
  }

  private allocateParts(): void {
    const view = new DataView(this.parts[0].buffer);
    const [valueBytes, rawBytes] = [view.getUint32(0, true), view.getUint32(4, true)];
    requireSizes(valueBytes, rawBytes);
    this.parts.push(new Uint8Array(valueBytes), new Uint8Array(rawBytes));
  }
}
