/** Measures a disk's write rate, and derives from it how many bytes may wait for the disk. */

const MIB = 1024 * 1024;

/**
 * The rate that is assumed at first, in bytes per millisecond, and the writing time that it counts
 * for. Caches and burst allowances make the first few megabytes fast on any disk.
 */
const INITIAL_RATE = 64 * MIB / 1000;
const INITIAL_WEIGHT_MS = 500;

/** A measurement loses about two thirds of its weight in this much further writing time. */
const RATE_DECAY_MS = 1000;

/** A round should occupy the disk this long. An fsync on the same disk may have to wait for it. */
const ROUND_MS = 50;
export const ROUND_BYTES_MIN = 2 * MIB;
const ROUND_BYTES_MAX = 32 * MIB;

/** Keeps a disk that has stalled once from being written in small pieces. */
const BACKLOG_BYTES_MIN = 16 * MIB;

/** Writeback starts once the disk would need this long for the backlog. */
const START_MS = 1000;

/**
 * The share of the backlog that applies if only whole files can be written. A round can then take as
 * long as the backlog, and all writers wait for it.
 */
const WHOLE_FILE_SHARE = 1 / 8;

export class BacklogLimit {
  private weightedBytes = INITIAL_RATE * INITIAL_WEIGHT_MS;
  private weightedMs = INITIAL_WEIGHT_MS;
  /** Assumed until the first round has shown otherwise. */
  private writesWholeFiles = true;
  /** Writeback runs above this backlog. */
  startBytes = 0;
  /** Writers wait above this backlog. It exceeds `backlogMs` for a while after the disk slows down. */
  bytesMax = 0;

  constructor(private readonly backlogMs: number) {
    this.updateLimits(0);
  }

  /** In bytes per millisecond. */
  private get rate(): number {
    return this.weightedBytes / this.weightedMs;
  }

  private updateLimits(bytesMin: number): void {
    const backlogMs = this.backlogMs * (this.writesWholeFiles ? WHOLE_FILE_SHARE : 1);
    const startMs = Math.min(START_MS, backlogMs / 2);
    this.startBytes = Math.max(BACKLOG_BYTES_MIN / 2, this.rate * startMs);
    this.bytesMax = Math.max(BACKLOG_BYTES_MIN, this.rate * backlogMs, bytesMin);
  }

  /** How many bytes to submit to the disk at a time. */
  get roundBytes(): number {
    return Math.min(Math.max(ROUND_BYTES_MIN, Math.floor(this.rate * ROUND_MS)), ROUND_BYTES_MAX);
  }

  /**
   * Records that `bytes` of a backlog of `backlogBytes` were written in `elapsedMs`. The limit falls
   * by at most half of them, so writers keep half of the disk's rate while an excess is worked off.
   */
  record(bytes: number, elapsedMs: number, backlogBytes: number, isWholeFile: boolean): void {
    const weight = Math.exp(-elapsedMs / RATE_DECAY_MS);
    this.weightedBytes = this.weightedBytes * weight + bytes;
    this.weightedMs = this.weightedMs * weight + elapsedMs;
    this.writesWholeFiles = isWholeFile;
    this.updateLimits(Math.min(this.bytesMax, backlogBytes) - bytes / 2);
  }
}
