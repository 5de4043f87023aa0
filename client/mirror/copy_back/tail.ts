/**
 * The records that a partition received after its promotion. The source gets the committed ones at consecutive offsets
 * from the promotion offset, which defines the translation of every offset. `afterStrays` then adds other producers' records.
 */
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import type { Record } from "../../../protocol/records/read.ts";
import type { TopicPartition } from "../../consumer/fetch.ts";
import { estimateRecordSize } from "../../producer/producer.ts";
import type { Bounds, Configs } from "../logs/layout.ts";
import { type Log, recordsIn, scanBatches } from "../logs/scan.ts";

/** The uncompressed size of a batch for the source, unless a single record is larger. */
const CHUNK_BYTES_MAX = 256 * 1024;

export interface PartitionSide extends Bounds {
  readonly log: Log;
  readonly topicId: string;
  readonly configs: Configs;
}

/** A range of source offsets with other producers' records. */
export interface Strays {
  readonly from: number;
  readonly to: number;
  /** The total number of such offsets below `to`. */
  readonly shift: number;
  /** Whether the source has removed records here that an earlier run may have copied. */
  readonly mayHideCopies?: boolean;
}

export interface Tail extends TopicPartition {
  readonly promotionOffset: number;
  readonly local: PartitionSide;
  readonly source: PartitionSide;
  readonly strays?: readonly Strays[];
}

/** Returns the source offset of a record that would be at `offset` without stray records. */
export function afterStrays({ strays = [] }: Tail, offset: number): number {
  let total = 0;
  for (const { from, shift } of strays) if (offset + total >= from) total = shift;
  return offset + total;
}

export const strayCount = ({ strays }: Tail): number => strays?.at(-1)?.shift ?? 0;

export interface Chunk {
  readonly records: Record[];
  /** The first record's offset in the source, not counting stray records. */
  readonly sourceOffset: number;
  readonly compression: CompressionId;
}

export interface TailSummary {
  readonly records: number;
  /** The offsets that compaction has removed. */
  readonly gaps: number;
  /** Source offsets by local offset. */
  readonly translated: ReadonlyMap<number, number>;
}

/** The records cannot be copied. The message continues "partition N". */
export class CopyBackError extends Error {
  override name = "CopyBackError";
}

/** Visits the committed records in order, and translates `offsets` so that the same record is consumed next. */
export async function walkTail(
  { promotionOffset, local }: Pick<Tail, "promotionOffset" | "local">,
  offsets: readonly number[],
  visit: (chunk: Chunk) => Promise<void>,
): Promise<TailSummary> {
  const from = Math.max(promotionOffset, local.start);
  const translated = new Map(offsets.map((offset) => [offset, offset]));
  const pending = offsets.filter((offset) => offset > promotionOffset).sort((a, b) => b - a);
  let sourceOffset = promotionOffset;
  let gaps = local.stable - from;
  let chunk: Chunk | null = null;
  let chunkBytes = 0;
  for await (const scanned of scanBatches(local.log, from, local.stable, "committed")) {
    const { batch, isDelivered } = scanned;
    const records = recordsIn(batch, from, local.stable);
    gaps -= records.length;
    for (const record of isDelivered ? records : []) {
      while (pending.length > 0 && pending.at(-1)! <= record.offset) {
        translated.set(pending.pop()!, sourceOffset);
      }
      const bytes = estimateRecordSize(record);
      if (chunk === null || chunkBytes + bytes > CHUNK_BYTES_MAX) {
        if (chunk !== null) await visit(chunk);
        chunk = { records: [], sourceOffset, compression: batch.compression as CompressionId };
        chunkBytes = 0;
      }
      chunk.records.push(record);
      chunkBytes += bytes;
      sourceOffset++;
    }
  }
  if (chunk !== null) await visit(chunk);
  for (const offset of pending) translated.set(offset, sourceOffset);
  return { records: sourceOffset - promotionOffset, gaps, translated };
}

/**
 * Visits the records again, and throws `CopyBackError` unless the summary still holds. A restarted replica may have
 * other records, so an equal count does not prove that.
 */
export async function rewalkTail(
  tail: Pick<Tail, "promotionOffset" | "local"> & TailSummary,
  visit: (chunk: Chunk) => Promise<void>,
): Promise<void> {
  const { records, translated } = await walkTail(tail, [...tail.translated.keys()], visit);
  const isSame = records === tail.records &&
    translated.entries().every(([offset, to]) => tail.translated.get(offset) === to);
  if (!isSame) throw new CopyBackError("changed while it was copied; run the command again");
}
