/** The lowest timestamp that an instance's own upstream tasks are still expected to write to a repartition partition. */

/** It is lower than every timestamp. */
export const UNKNOWN_TIMESTAMP = -1;

interface Mark {
  readonly timestamp: number;
  /** The timestamp applies once the partition has been read up to here. */
  readonly offset: number;
}

export class Watermark {
  private timestamp = UNKNOWN_TIMESTAMP;
  private latest: Mark = { timestamp: UNKNOWN_TIMESTAMP, offset: 0 };
  /** A reader that is always one commit behind never reaches `latest`, so the first mark ahead of it is retained. */
  private next = this.latest;

  /** Returns whether the timestamp differs from the previous one. An offset of 0 means that nothing was written. */
  set(timestamp: number, offset: number): boolean {
    const previous = this.latest;
    this.latest = { timestamp, offset: Math.max(offset, previous.offset) };
    return timestamp !== previous.timestamp;
  }

  at(position: number): number {
    if (position < this.next.offset) return this.timestamp;
    this.timestamp = (position < this.latest.offset ? this.next : this.latest).timestamp;
    this.next = this.latest;
    return this.timestamp;
  }
}
