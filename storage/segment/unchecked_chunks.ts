/** Tracks the parts of a segment that came from the disk, and that no read has verified since. */

/** The unit of loading. */
export const CHUNK_BYTES = 256 * 1024;

function bitsOf(firstChunk: number, endChunk: number): bigint {
  return endChunk <= firstChunk ? 0n : (1n << BigInt(endChunk)) - (1n << BigInt(firstChunk));
}

const overlapping = (from: number, to: number): bigint =>
  bitsOf(Math.floor(from / CHUNK_BYTES), Math.ceil(to / CHUNK_BYTES));

export class UncheckedChunks {
  /** One bit per chunk. */
  private bits = 0n;
  /** The bytes that consecutive reads have verified most recently. Reads are not aligned to chunks. */
  private runFrom = 0;
  private runEnd = 0;

  get isEmpty(): boolean {
    return this.bits === 0n;
  }

  includesAny(from: number, to: number): boolean {
    if (this.isEmpty || (from >= this.runFrom && to <= this.runEnd)) return false;
    return (this.bits & overlapping(from, to)) !== 0n;
  }

  onLoad(from: number, to: number): void {
    this.bits |= overlapping(from, to);
    if (from < this.runEnd && to > this.runFrom) this.runFrom = this.runEnd = 0;
  }

  onVerified(from: number, to: number, segmentSize: number): void {
    const isAdjacent = this.runFrom <= from && from <= this.runEnd;
    if (!isAdjacent) this.runFrom = from;
    this.runEnd = isAdjacent ? Math.max(to, this.runEnd) : to;
    const round = this.runEnd >= segmentSize ? Math.ceil : Math.floor;
    this.bits &= ~bitsOf(Math.ceil(this.runFrom / CHUNK_BYTES), round(this.runEnd / CHUNK_BYTES));
  }

  onTruncated(position: number): void {
    this.bits &= overlapping(0, position);
    this.runFrom = this.runEnd = 0;
  }

  clear(): void {
    this.bits = 0n;
  }
}
