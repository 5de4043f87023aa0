/** The resume token of an import: a checkpoint as base64url text that is short enough for a URL. */
import { crc32c } from "../../../lib/crypto/crc32c.ts";
import { DecodeError, Reader } from "../../../protocol/codec/reader.ts";
import { Writer } from "../../../protocol/codec/writer.ts";

const VERSION = 1;
const CHECKSUM_BYTES = 4;
const BASE64URL = { alphabet: "base64url", omitPadding: true } as const;

/** Ordinals of records, both inclusive. */
export type Range = [first: number, last: number];

/** A written record and its fingerprint. If they no longer match, the ordinals have shifted. */
export type Anchor = readonly [ordinal: number, fingerprint: number];

/** The watermark of the partitions from the end of the previous run to `endPartition`, exclusive. */
export type WatermarkRun = readonly [endPartition: number, ordinal: number];

/** A record is written if its ordinal is at most `done` or its partition's watermark, and is not `missing`. */
export interface Checkpoint {
  /** A checksum of the topic ID. */
  readonly topic: number;
  /** A checksum of everything that decides the partition of a record. */
  readonly partitioning: number;
  readonly done: number;
  /** The number of records that all attempts have written. */
  readonly written: number;
  readonly watermarks: readonly WatermarkRun[];
  readonly missing: readonly Range[];
  /** The first rejected record for which `missing` had no capacity, or 0. */
  readonly untrackedFrom: number;
  readonly anchors: readonly Anchor[];
}

/** The token is corrupt, or does not belong to this topic or file. */
export class ResumeError extends Error {
  override name = "ResumeError";
}

type Pair = readonly [number, number];

/** The first numbers ascend, so their differences are small. */
function writePairs(writer: Writer, pairs: readonly Pair[]): void {
  writer.varlong(pairs.length);
  let previous = 0;
  for (const [first, second] of pairs) {
    writer.varlong(first - previous);
    writer.varlong(second);
    previous = first;
  }
}

function readPairs(reader: Reader): Pair[] {
  const pairs: Pair[] = [];
  for (let count = reader.varlong(), first = 0; count > 0; count--) {
    first += reader.varlong();
    pairs.push([first, reader.varlong()]);
  }
  return pairs;
}

export function formatToken(checkpoint: Checkpoint): string {
  const { topic, partitioning, done, written, untrackedFrom } = checkpoint;
  const { watermarks, missing, anchors } = checkpoint;
  const writer = new Writer();
  for (const number of [VERSION, topic, partitioning, done, written, untrackedFrom]) {
    writer.varlong(number);
  }
  writePairs(writer, watermarks);
  writePairs(writer, missing.map(([first, last]) => [first, last - first]));
  writePairs(writer, anchors);
  writer.int32(crc32c(writer.finish()) | 0);
  return writer.finish().toBase64(BASE64URL);
}

/** Throws `ResumeError`. */
export function parseToken(token: string): Checkpoint {
  const invalid = new ResumeError("The resume token is truncated or corrupt; copy it again");
  try {
    const bytes = Uint8Array.fromBase64(token, BASE64URL);
    const reader = new Reader(bytes);
    if (reader.varlong() !== VERSION) throw invalid;
    const [topic, partitioning, done, written, untrackedFrom] = Array.from(
      { length: 5 },
      () => reader.varlong(),
    );
    const watermarks = readPairs(reader);
    const missing = readPairs(reader).map(([first, more]): Range => [first, first + more]);
    const anchors = readPairs(reader);
    if (reader.remaining !== CHECKSUM_BYTES) throw invalid;
    if (reader.int32() !== (crc32c(bytes, 0, bytes.length - CHECKSUM_BYTES) | 0)) throw invalid;
    return { topic, partitioning, done, written, watermarks, missing, untrackedFrom, anchors };
  } catch (error) {
    throw error instanceof SyntaxError || error instanceof DecodeError ? invalid : error;
  }
}
