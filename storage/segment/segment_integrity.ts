/** What is known about the integrity of a segment (ADR 6). */
import { UncheckedChunks } from "./unchecked_chunks.ts";
import { invariant } from "../../lib/invariant.ts";
import { type BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";

/** Bytes of a segment without valid batches, and the offsets that they may have held. */
export interface DamagedRange {
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Exclusive. Equals `firstOffset` if no record is affected, and is infinite if it is unknown. */
  readonly nextOffset: number;
  /** Set if only a leader epoch is corrupt, which the segment alone does not show. */
  readonly isHidden?: true;
  /** Set if all batches are valid, and only the digest shows that one of them has changed. */
  readonly isUnlocated?: true;
}

const NO_DAMAGE: readonly DamagedRange[] = [];

/** Further ranges of a segment are merged into the last one. */
const RANGES_MAX = 1024;

/** Appends a range, or extends the last one if they are adjacent. Returns `ranges`. */
export function addRange(ranges: DamagedRange[], range: DamagedRange): DamagedRange[] {
  const last = ranges.at(-1);
  if (last === undefined || (last.end < range.position && ranges.length < RANGES_MAX)) {
    ranges.push(range);
  } else if (range.end >= last.end) {
    ranges[ranges.length - 1] = { ...last, end: range.end, nextOffset: range.nextOffset };
  }
  return ranges;
}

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

/** The result of reading a whole segment and its indexes. */
export interface Verification {
  readonly damage: readonly DamagedRange[];
  /** The digest of the batches that the segment's digest does not cover yet. */
  readonly earlierDigest: number;
  /** The offsets between the last batch and the next segment, if they may be a loss. */
  readonly gap: DamagedRange | null;
  readonly matchesEpochs: boolean;
  readonly isBlank: boolean;
  readonly needsRewrite: boolean;
  readonly needsTransactions: boolean;
}

/** Only the methods of `IntegrityState` change a segment's state. */
export type SegmentIntegrity = Readonly<IntegrityState>;

export const newIntegrity = (): SegmentIntegrity => new IntegrityState();

/** Intact → suspect → damaged → lost. A verification or a rewrite can make any of them intact. */
class IntegrityState {
  /** The digest of the batches from position `digestFrom` on. Verification adds the earlier ones. */
  digest = 0;
  digestFrom = 0;
  readonly unchecked = new UncheckedChunks();
  /** Incremented by each truncation, which invalidates a verification or repair in progress. */
  version = 0;
  /** Why the segment must be verified before it is read again, or null. */
  suspicion: string | null = null;
  /** Whether compaction has written the segment, and it has not been verified since. */
  isNew = false;
  /** In ascending order. */
  damage = NO_DAMAGE;
  /** Whether the last verification read only zeros, as from a file that was deleted or emptied. */
  isBlank = false;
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
  /** A gap after the last batch that predates the inventory, until it is compared with replicas. */
  private olderGap: DamagedRange | null = null;

  /** Whether records may be unreadable. */
  get isDamaged(): boolean {
    return this.suspicion !== null || this.damage.length > 0;
  }

  get needsRepair(): boolean {
    return this.isDamaged || this.needsRewrite || this.needsTransactions || this.needsCopy;
  }

  /** The digest of the whole segment, or null if it is unknown. */
  get knownDigest(): number | null {
    return this.digestFrom === 0 ? this.digest : null;
  }

  /** Returns the damaged range that may have held `offset`. */
  damageAt(offset: number): DamagedRange | undefined {
    if (this.damage.length === 0) return undefined;
    return this.damage.find((each) => each.firstOffset <= offset && offset < each.nextOffset);
  }

  onOpened(size: number): void {
    this.digestFrom = size;
    this.unchecked.onLoad(0, size);
  }

  onBatch(batch: BatchView): void {
    this.digest = addToDigest(this.digest, batch);
  }

  setDigest(digest: number): void {
    this.digest = digest;
    this.digestFrom = 0;
  }

  suspect(reason: string): void {
    this.suspicion ??= reason;
  }

  addDamage(range: DamagedRange): void {
    const last = this.damage.at(-1)?.position ?? 0;
    invariant(range.position >= last, "damaged ranges ascend", range.position, last);
    this.damage = addRange([...this.damage], range);
  }

  /**
   * @param before The state when the verification started.
   * @param found Null if the segment has a format that cannot be verified.
   */
  onVerified(before: VerifiedState, found: Verification | null): void {
    // A read that failed during the scan may have found newer damage.
    if (before.suspicion !== null) this.suspicion = null;
    this.isNew = false;
    this.unchecked.clear();
    if (found === null) return;
    const isIntact = found.damage.length === 0;
    this.damage = isIntact ? NO_DAMAGE : found.damage;
    this.isBlank = found.isBlank;
    this.isLost &&= !isIntact;
    this.matchesEpochs = found.matchesEpochs;
    if (isIntact && before.digestFrom === this.digestFrom) {
      this.setDigest((this.digest + found.earlierDigest) | 0);
    }
    // If a read failed although the batches are intact, an index misled it or a sector is failing.
    const isUnexplained = before.suspicion !== null && isIntact && this.rewrites === 0;
    this.needsRewrite ||= found.needsRewrite || isUnexplained;
    this.needsTransactions ||= found.needsTransactions;
    this.olderGap = isIntact ? found.gap : null;
  }

  /** Returns the gap of the last verification once. */
  takeOlderGap(): DamagedRange | null {
    const { olderGap } = this;
    this.olderGap = null;
    return olderGap;
  }

  /** @param isLost Whether all replicas have responded. */
  onUnavailable(isLost: boolean): void {
    this.isLost = isLost && this.damage.length > 0;
  }

  setNeedsTransactions(needsTransactions: boolean): void {
    this.needsTransactions = needsTransactions;
  }

  setNeedsCopy(needsCopy: boolean): void {
    this.needsCopy = needsCopy;
  }

  /** The gaps of a compacted segment can hide a corrupt offset, so it must be verified for its digest. */
  onCompacted(): void {
    this.unchecked.clear();
    this.isNew = true;
  }

  /** Records that the files of an empty segment were created again. */
  onRecreated(): void {
    this.needsRewrite = this.needsCopy = false;
  }

  /** Records that a repair has written this segment as `output`, in place of `old`. */
  onRewritten(old: SegmentIntegrity, output: SegmentIntegrity): void {
    invariant(this.rewrites === 0 && !this.needsRepair, "a repair opens a new segment");
    // The operator may still restore the original of an incomplete segment.
    if (!output.isDamaged) this.setDigest(output.digest);
    this.unchecked.clear();
    this.rewrites = old.rewrites + 1;
    this.damage = output.damage;
    this.needsTransactions = old.needsTransactions;
    this.needsCopy = old.needsCopy;
  }

  /** Records that the segment now ends at `position` and `offset`. */
  onTruncated(position: number, offset: number): void {
    this.version++;
    this.olderGap = null;
    this.digest = 0;
    this.digestFrom = position;
    this.unchecked.onTruncated(position);
    this.damage = this.damage.filter((each) => each.position < position)
      .map((each) => ({ ...each, nextOffset: Math.min(each.nextOffset, offset) }));
  }
}

type VerifiedState = Pick<SegmentIntegrity, "suspicion" | "digestFrom">;
