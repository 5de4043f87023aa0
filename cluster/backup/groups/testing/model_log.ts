/** A log of single-record batches, which can be restored as it was at any earlier time. */
import type { FileSystem } from "../../../../lib/fs/files.ts";
import { BatchView } from "../../../../protocol/records/batch.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { endTxnMarkerBatch } from "../../../../protocol/records/end_txn_marker.ts";
import { LOG_SUFFIX, offsetFileName } from "../../../../storage/segment/file_names.ts";
import type { RestoredPartition } from "../restored_log.ts";

/** An entry without a record is a transaction marker. Each transaction has its own producer ID. */
export interface ModelEntry {
  readonly offset: number;
  readonly timestamp: number;
  readonly producerId: number;
  readonly record?: { readonly key: Uint8Array; readonly value: Uint8Array | null };
  readonly isAbort?: boolean;
}

export const NO_TRANSACTION = -1;

export class ModelLog {
  entries: ModelEntry[] = [];
  startOffset = 0;
  endOffset = 0;

  /** Returns the new end offset. */
  append(entry: Omit<ModelEntry, "offset">): number {
    this.entries.push({ ...entry, offset: this.endOffset });
    return ++this.endOffset;
  }

  private markerOf({ producerId }: ModelEntry, timeMs = Infinity): ModelEntry | undefined {
    return this.entries.find((each) =>
      !each.record && each.producerId === producerId && each.timestamp <= timeMs
    );
  }

  private openAt(timeMs = Infinity): ModelEntry[] {
    return this.entries.filter((each) =>
      each.timestamp > timeMs ||
      (each.producerId !== NO_TRANSACTION && !this.markerOf(each, timeMs))
    );
  }

  stableOffset(timeMs = Infinity): number {
    return this.openAt(timeMs)[0]?.offset ?? this.endOffset;
  }

  committed(from: number, to = this.stableOffset()): ModelEntry[] {
    return this.entries.filter((each) =>
      each.record && each.offset >= from && each.offset < to && !this.markerOf(each)?.isAbort
    );
  }

  /** Keeps the entries up to `timeMs`, as they were after a compaction at `compactedMs`. */
  restore(timeMs: number, compactedMs: number): RestoredPartition {
    const cleanedOffset = this.stableOffset(compactedMs);
    const cleaned = this.committed(0, cleanedOffset);
    const latest = new Set(
      new Map(cleaned.map((each) => [each.record!.key.toHex(), each])).values(),
    );
    const endOffset = this.endOffset = Math.max(this.startOffset, this.stableOffset(timeMs));
    this.entries = this.entries.filter((each) =>
      each.offset < endOffset && (latest.has(each) || !cleaned.includes(each))
    );
    const open = this.openAt();
    for (const producerId of new Set(open.map((each) => each.producerId))) {
      this.append({ producerId, timestamp: timeMs, isAbort: true });
    }
    return {
      startOffset: this.startOffset,
      endOffset: this.endOffset,
      leaderEpoch: 1,
      abortedFrom: open[0]?.offset,
      extents: [{ nextOffset: cleanedOffset, uploadedMs: compactedMs }, {
        nextOffset: endOffset,
        uploadedMs: timeMs,
      }],
    };
  }

  write(files: FileSystem, directory: string): void {
    const bytes = this.entries.flatMap(({ offset, timestamp, producerId, record, isAbort }) => {
      const producer = { producerId, producerEpoch: 0, baseSequence: 0, transactional: true };
      const batch = record
        ? buildBatch([{ ...record, timestamp }], producerId === NO_TRANSACTION ? {} : producer)
        : endTxnMarkerBatch({ committed: !isAbort, coordinatorEpoch: 0, timestamp }, producerId, 0);
      new BatchView(batch).view.setBigInt64(0, BigInt(offset));
      return [...batch];
    });
    files.createDirectory(directory);
    files.writeFile(`${directory}/${offsetFileName(0, LOG_SUFFIX)}`, new Uint8Array(bytes));
  }
}
