/** What a leader knows about a source partition's end. It survives changes of the topic's state. */
export class SourceProgress {
  endOffset: number | null = null;
  /** When the request that returned `endOffset` was sent, on the monotonic clock. */
  seenAtMs = -Infinity;
  /** The log has everything that the source had at this Unix time in milliseconds. */
  caughtUpAtMs = 0;
  /** The highest lag at which compacted batches were copied without flagging the topic. */
  unflaggedLagMs = 0;
  /** Under load the log never reaches the latest end, so an earlier one is the target. */
  private targetOffset: number | null = null;
  private targetAtMs = 0;

  onEnd(endOffset: number, sentMs: number): void {
    this.endOffset = endOffset;
    this.seenAtMs = sentMs;
  }

  /** Call it only for a compared log. `sentAtMs` is the Unix time of the last `onEnd`. */
  onCopied(logEndOffset: number, sentAtMs: number): void {
    if (logEndOffset >= this.endOffset!) this.caughtUpAtMs = sentAtMs;
    else if (this.targetOffset !== null) {
      if (logEndOffset < this.targetOffset) return;
      this.caughtUpAtMs = Math.max(this.caughtUpAtMs, this.targetAtMs);
    }
    this.targetOffset = this.endOffset;
    this.targetAtMs = sentAtMs;
  }
}
