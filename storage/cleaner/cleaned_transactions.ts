/**
 * Tracks transactions while compaction traverses a log in offset order, to find aborted data and
 * markers that are no longer needed (`CleanedTransactionMetadata` in Kafka).
 */
import { ControlType } from "../../protocol/control_records/mod.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { readRecords } from "../../protocol/records/read.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

export class CleanedTransactions {
  /** Producers whose ongoing transaction has data and is not listed as aborted in the indexes. */
  private readonly withData = new Set<number>();
  /** Ongoing aborted transactions by producer ID, and whether any of their data was seen. */
  private readonly aborted = new Map<
    number,
    { readonly transaction: AbortedTransaction; hasData: boolean }
  >();
  private readonly upcoming: AbortedTransaction[];
  private retained: AbortedTransaction[] = [];

  /** `transactions` must include every aborted transaction in the traversed range, in any order. */
  constructor(transactions: Iterable<AbortedTransaction>) {
    // Descending, so that `pop` returns the earliest.
    this.upcoming = [...transactions].sort((a, b) => b.firstOffset - a.firstOffset);
  }

  private consumeUpTo(offset: number): void {
    const { upcoming, aborted } = this;
    for (let next = upcoming.at(-1); next !== undefined; next = upcoming.at(-1)) {
      if (next.firstOffset > offset) return;
      upcoming.pop();
      if (!aborted.has(next.producerId)) {
        aborted.set(next.producerId, { transaction: next, hasData: false });
      }
    }
  }

  /** Processes a data batch. Returns whether it was aborted and can be discarded. */
  onData(batch: BatchView): boolean {
    this.consumeUpTo(batch.lastOffset);
    if (!batch.isTransactional) return false;
    const aborted = this.aborted.get(batch.producerId);
    if (aborted === undefined) {
      this.withData.add(batch.producerId);
      return false;
    }
    aborted.hasData = true;
    return true;
  }

  /**
   * Processes a control batch. Returns whether it can be discarded because no data depends on it.
   */
  onControl(batch: BatchView): boolean {
    this.consumeUpTo(batch.lastOffset);
    const { producerId } = batch;
    const [marker] = readRecords(batch);
    if (marker === undefined) return true;
    switch (controlType(marker.key)) {
      case ControlType.ABORT: {
        const aborted = this.aborted.get(producerId);
        this.aborted.delete(producerId);
        if (aborted === undefined || !aborted.hasData) return true;
        this.retained.push(aborted.transaction);
        return false;
      }
      case ControlType.COMMIT:
        return !this.withData.delete(producerId);
      default:
        return false;
    }
  }

  /** Returns the aborted transactions whose markers were retained since the last call. */
  takeRetained(): AbortedTransaction[] {
    const { retained } = this;
    this.retained = [];
    return retained;
  }
}

/**
 * Returns the type from a control record's key (int16 version, int16 type), or -1 if it is too
 * short.
 */
function controlType(key: Uint8Array | null): number {
  return key === null || key.length < 4 ? -1 : (key[2] << 8) | key[3];
}
