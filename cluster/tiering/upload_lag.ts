/** Tracks how long records have existed only locally, by the broker's clock and not their timestamps. */

/** With more marks, the newest one is extended, which only overestimates the age. */
const MARKS_MAX = 64;

export class UploadLag {
  /** Records before `endOffset` were appended at or after `sinceMs`. Ascending. */
  private marks: { endOffset: number; readonly sinceMs: number }[] = [];
  private endOffset = 0;

  /** @param observedMs When the log end offset was last observed, as Unix time in milliseconds. */
  constructor(private observedMs: number) {}

  observe(logEndOffset: number, nowMs: number): void {
    if (logEndOffset > this.endOffset) {
      if (this.marks.length === MARKS_MAX) this.marks.at(-1)!.endOffset = logEndOffset;
      else this.marks.push({ endOffset: logEndOffset, sinceMs: this.observedMs });
    }
    this.endOffset = logEndOffset;
    this.observedMs = nowMs;
  }

  /** Records that the records before `endOffset` are older than they were observed to be. */
  backdate(endOffset: number, sinceMs: number): void {
    this.marks = [
      { endOffset, sinceMs },
      ...this.marks.filter((each) => each.endOffset > endOffset),
    ];
  }

  /** Records that the records before `offset` do not wait for an upload. */
  clearBefore(offset: number): void {
    while (this.marks.length > 0 && this.marks[0].endOffset <= offset) this.marks.shift();
  }

  /** The age of the first record at or after `offset`, or null if none was observed. */
  ageMs(offset: number, nowMs: number): number | null {
    this.clearBefore(offset);
    return this.marks.length === 0 ? null : Math.max(0, nowMs - this.marks[0].sinceMs);
  }
}
