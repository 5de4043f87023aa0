/** Finds the records that the source would reject, before a rollback changes anything. */
import { NO_TIMESTAMP } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import {
  Compression,
  type CompressionId,
} from "../../../protocol/records/compression/compression.ts";
import type { Record } from "../../../protocol/records/read.ts";
import { OVERSIZED_CODECS } from "../../producer/batch_writer.ts";
import { estimateRecordSize } from "../../producer/producer.ts";
import { type Configs, isCompacted } from "../logs/layout.ts";
import { type Chunk, CopyBackError } from "./tail.ts";

const SIZE_LIMITS = ["max.message.bytes", "segment.bytes"];
const DIFFERENCE = "message.timestamp.difference.max.ms";
const BEFORE = "message.timestamp.before.max.ms";
const AFTER = "message.timestamp.after.max.ms";
const TIMESTAMP_TYPE = "message.timestamp.type";
const COMPRESSION_TYPE = "compression.type";

export const LIMIT_KEYS: readonly string[] = [
  ...SIZE_LIMITS,
  DIFFERENCE,
  BEFORE,
  AFTER,
  TIMESTAMP_TYPE,
  COMPRESSION_TYPE,
];

/** Upper bounds on what the batch header and a codec's framing, and each record header, add to an estimate. */
const BATCH_OVERHEAD_BYTES = 256;
const HEADER_OVERHEAD_BYTES = 10;

const TOPIC_CODECS = new Map<string | undefined, CompressionId>([
  ["uncompressed", Compression.NONE],
  ["gzip", Compression.GZIP],
  ["snappy", Compression.SNAPPY],
  ["lz4", Compression.LZ4],
  ["zstd", Compression.ZSTD],
]);

export function restampsRecords(configs: Configs): boolean {
  return configs[TIMESTAMP_TYPE] === "LogAppendTime";
}

/** The topic's own codec saves the source a recompression. */
export function codecFor(configs: Configs, { compression }: Chunk): CompressionId {
  return TOPIC_CODECS.get(configs[COMPRESSION_TYPE]) ?? compression;
}

function strictest(configs: Configs, keys: readonly string[]): { key: string; limit: number } {
  return keys.map((key) => ({ key, limit: Number(configs[key] ?? Infinity) }))
    .reduce((a, b) => b.limit < a.limit ? b : a);
}

function fits(record: Record, codecs: readonly CompressionId[], bytesMax: number): boolean {
  const bytes = estimateRecordSize(record) + record.headers.length * HEADER_OVERHEAD_BYTES;
  return 2 * bytes + BATCH_OVERHEAD_BYTES <= bytesMax ||
    codecs.some((compression) => buildBatch([record], { compression }).length <= bytesMax);
}

/** Throws `CopyBackError`. */
export function requireAcceptable(configs: Configs, chunk: Chunk, nowMs: number): void {
  const size = strictest(configs, SIZE_LIMITS);
  const past = strictest(configs, [BEFORE, DIFFERENCE]);
  const future = strictest(configs, [AFTER, DIFFERENCE]);
  const fallbacks = TOPIC_CODECS.has(configs[COMPRESSION_TYPE]) ? [] : OVERSIZED_CODECS;
  const codecs = [codecFor(configs, chunk), ...fallbacks];
  const violated = (record: Record): string | null => {
    if (record.key === null && isCompacted(configs)) return "cleanup.policy";
    if (!fits(record, codecs, size.limit)) return size.key;
    if (record.timestamp === NO_TIMESTAMP || restampsRecords(configs)) return null;
    if (nowMs - record.timestamp > past.limit) return past.key;
    return record.timestamp - nowMs > future.limit ? future.key : null;
  };
  for (const record of chunk.records) {
    const key = violated(record);
    if (key === null) continue;
    throw new CopyBackError(
      `has a record at offset ${record.offset} that the source would reject because of ` +
        `${key}=${configs[key]}; change that topic config in the source`,
    );
  }
}
