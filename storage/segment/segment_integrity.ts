/** What is known about the integrity of a segment (ADR 37). */
import { type BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";

/** Bytes of a segment without valid batches, and the offsets that they may have held. */
export interface DamagedRange {
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Exclusive. Equals `firstOffset` if no record is affected. */
  readonly nextOffset: number;
  /** Set if only a leader epoch is corrupt, which the segment alone does not show. */
  readonly isHidden?: true;
  /** Set if all batches are valid, and only the digest shows that one of them has changed. */
  readonly isUnlocated?: true;
}

export const NO_DAMAGE: readonly DamagedRange[] = [];

/** A read needs data that is corrupt, or that must be verified first. */
export class DamagedReadError extends CorruptBatchError {
  override name = "DamagedReadError";

  /** @param isLost Whether no replica has an intact copy, so that a retry is pointless. */
  constructor(message: string, readonly isLost = false) {
    super(message);
  }
}

function mix(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/**
 * Adds a batch to a segment's digest, which covers the base offset and leader epoch that the CRC
 * omits. It is a sum, so that the digests of two parts of a segment can be added.
 */
export function addToDigest(digest: number, { crc, baseOffset, leaderEpoch }: BatchView): number {
  const hash = mix(mix(mix(mix(1, crc), baseOffset), baseOffset / 2 ** 32), leaderEpoch);
  return (digest + hash) | 0;
}

export class SegmentIntegrity {
  /** The digest of the batches from position `digestFrom` on. Verification adds the earlier ones. */
  digest = 0;
  digestFrom = 0;
  /** The bytes before this position may have come from the disk without being verified. */
  uncheckedEnd = 0;
  /** The unchecked bytes that reads have verified most recently. */
  readFrom = 0;
  readEnd = 0;
  /** Incremented by each truncation, which invalidates a verification or repair in progress. */
  version = 0;
  /** Why the segment must be verified before it is read again, or null. */
  suspicion: string | null = null;
  /** Whether compaction has written the segment, and it has not been verified since. */
  isNew = false;
  /** In ascending order. */
  damage = NO_DAMAGE;
  /** A gap after the last batch that predates the inventory, until it is compared with replicas. */
  olderGap: DamagedRange | null = null;
  /** Whether no replica has an intact copy of the damaged ranges. */
  isLost = false;
  /** Whether an index is corrupt, or the log file was deleted or replaced while it was open. */
  needsRewrite = false;
  /** How often repairs have replaced this segment since the node started. */
  rewrites = 0;
  /** Whether the transaction index must be rebuilt before it is used. */
  needsTransactions = false;
  /** Whether the segment must be replaced by another replica's, which is compacted differently. */
  needsCopy = false;
  /** False if the leader epoch cache differs from batches that are known to be intact. */
  matchesEpochs = true;

  /** Whether records may be unreadable. */
  get isDamaged(): boolean {
    return this.suspicion !== null || this.damage.length > 0;
  }

  /** Whether a repair has written this segment, so that its indexes are known to be valid. */
  get isRewritten(): boolean {
    return this.rewrites > 0;
  }

  get needsRepair(): boolean {
    return this.isDamaged || this.needsRewrite || this.needsTransactions || this.needsCopy;
  }

  /** The digest of the whole segment, or null if it is unknown. */
  get knownDigest(): number | null {
    return this.digestFrom === 0 ? this.digest : null;
  }

  setDigest(digest: number): void {
    this.digest = digest;
    this.digestFrom = 0;
  }

  /** Records that a range is read from the disk, where it may have changed. */
  onLoad(position: number, end: number): void {
    this.uncheckedEnd = Math.max(this.uncheckedEnd, end);
    if (position < this.readEnd && end > this.readFrom) this.readFrom = this.readEnd = 0;
  }

  /** Returns the damaged range that may have held `offset`. */
  damageAt(offset: number): DamagedRange | undefined {
    if (this.damage.length === 0) return undefined;
    return this.damage.find((each) => each.firstOffset <= offset && offset < each.nextOffset);
  }

  /** Records that the segment now ends at `position` and `offset`. */
  onTruncated(position: number, offset: number): void {
    this.version++;
    this.olderGap = null;
    this.digest = this.readFrom = this.readEnd = 0;
    this.digestFrom = position;
    this.uncheckedEnd = Math.min(this.uncheckedEnd, position);
    this.damage = this.damage.filter((each) => each.position < position)
      .map((each) => ({ ...each, nextOffset: Math.min(each.nextOffset, offset) }));
  }
}
