/**
 * Tracks how far a log may lack tombstones and transaction markers (ADR 62). To purge one is to
 * remove it after `delete.retention.ms`, which leaves nothing in its place.
 */
export class Purges {
  private end: number;
  private changes = 0;

  constructor(endOffset = 0) {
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

  /** Records that something below `endOffset` may have been purged. */
  record(endOffset: number): void {
    this.end = Math.max(this.end, endOffset);
    this.changes = (this.changes + 1) & 0x7fffffff;
  }
}
