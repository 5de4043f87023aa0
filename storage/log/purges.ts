/**
 * Tracks how far a log may lack tombstones and transaction markers (ADR 62). To purge one is to
 * remove it after `delete.retention.ms`, which leaves nothing in its place.
 */
export class Purges {
  private end: number;
  private changes = 0;
  private replacements = 0;

  /** @param store Stores `endOffset`, or throws. */
  constructor(endOffset: number, private readonly store: () => void) {
    this.end = endOffset;
  }

  /** Nothing was purged from this offset on. */
  get endOffset(): number {
    return this.end;
  }

  /** Changes with every purge, including one below `endOffset`. It is a non-negative int32. */
  get generation(): number {
    return this.changes;
  }

  /** Changes if the log's records are replaced by another replica's, which makes a partial copy obsolete. */
  get lineage(): number {
    return this.replacements;
  }

  /** Records that all records were deleted. */
  onEmptied(): void {
    this.end = 0;
    this.onReplaced(0);
  }

  /** Records that a repair has replaced records below `endOffset`. */
  onReplaced(endOffset: number): void {
    this.replacements++;
    this.record(endOffset);
  }

  /** Records that something below `endOffset` may be purged. Call it before the segments change. */
  record(endOffset: number): void {
    this.end = Math.max(this.end, endOffset);
    this.changes = (this.changes + 1) & 0x7fffffff;
    this.store();
  }

  /** Continues the history of the log that this one is a copy of. */
  copyFrom(original: Purges): void {
    this.end = original.end;
    this.changes = original.changes;
    this.replacements = original.replacements;
    this.store();
  }
}
