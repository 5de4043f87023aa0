/** The encoded records of one object that has not been uploaded yet. */

const INITIAL_BYTES = 256;

/** The size of an Avro block before compression, as in Java. */
const BLOCK_BYTES = 64_000;

export interface Block {
  readonly bytes: Uint8Array;
  readonly recordCount: number;
}

/** Folds the low 32 bits of an integer into a hash. Stored objects depend on this function. */
function mix(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return (product ^ (product >>> 15)) >>> 0;
}

export class ObjectBuffer {
  private buffer = new Uint8Array(INITIAL_BYTES);
  private length = 0;
  private readonly blockEnds = [{ end: 0, recordCount: 0 }];
  private blockStart = 0;
  /** A hash of the offsets and timestamps, which distinguishes records with equal values. */
  fingerprint = 0;

  /** `schemaText` is null unless the format has one schema per object. */
  constructor(
    readonly directory: string,
    readonly schemaText: string | null,
    readonly firstOffset: number,
  ) {}

  /** Valid until the next `append`. */
  get bytes(): Uint8Array {
    return this.buffer.subarray(0, this.length);
  }

  /** The same bytes, divided at record boundaries. */
  get blocks(): Block[] {
    return this.blockEnds.map(({ end, recordCount }, index, ends) => (
      { bytes: this.buffer.subarray(ends[index - 1]?.end ?? 0, end), recordCount }
    ));
  }

  /** Frees the memory now, instead of while the next buffer grows. This object is unusable afterward. */
  release(): void {
    this.buffer.buffer.transfer(0);
  }

  identify(offset: number, timestamp: number | null): void {
    this.fingerprint = mix(mix(this.fingerprint, offset), timestamp ?? -1);
  }

  append(record: Uint8Array, separator: Uint8Array): void {
    const start = this.length;
    const end = start + record.length + separator.length;
    if (end > this.buffer.length) {
      const capacity = Math.max(end, Math.ceil(this.buffer.length * 1.5));
      // Unlike a copy, a transfer frees the old memory without a garbage collection.
      this.buffer = new Uint8Array(this.buffer.buffer.transfer(capacity));
    }
    this.buffer.set(record, start);
    if (separator.length > 0) this.buffer.set(separator, start + record.length);
    this.length = end;
    if (start - this.blockStart >= BLOCK_BYTES) {
      this.blockStart = start;
      this.blockEnds.push({ end, recordCount: 0 });
    }
    const block = this.blockEnds.at(-1)!;
    block.end = end;
    block.recordCount++;
  }
}
