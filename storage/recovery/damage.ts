/** Damage that recovery must not mend by itself, since records that are whole would go with it. */
import { describeFault, type FaultKind } from "./batch_check.ts";

/** Bytes of one segment that are not whole and right, though more of the log follows them. */
export interface LogDamage {
  /** The partition's folder, and the segment's log file in it. */
  readonly directory: string;
  readonly path: string;
  readonly kind: FaultKind;
  readonly position: number;
  /** Where the damage ends: the next batch that is right, or the end of the file. */
  readonly end: number;
  /** The records that are in danger: from this offset on. */
  readonly firstOffset: number;
  /** The last of them; null where nothing says how many there were. */
  readonly lastOffset: number | null;
  /** Why it is not cut off as what a crash had torn. */
  readonly because: string;
}

/** The leader epoch of a corrupt log's last valid batch (-1 if none), and the offset after it. */
export interface ReadableEnd {
  readonly epoch: number;
  readonly endOffset: number;
}

/** The offsets that are damaged, in words. */
export function describeOffsets(firstOffset: number, lastOffset: number | null): string {
  if (lastOffset === null) return `offsets from ${firstOffset} on`;
  return lastOffset === firstOffset
    ? `offset ${firstOffset}`
    : `offsets ${firstOffset} to ${lastOffset}`;
}

/** What can be done about a damaged folder. */
export function remedyFor(directory: string): string {
  return "restore the folder from a snapshot or from a replica while the node is stopped, or give up " +
    `what is damaged: \`takhin log repair ${directory}\` shows what that is, with --apply it is done`;
}

/** A log is damaged where whole records follow: its partition cannot be served. */
export class DamagedLogError extends Error {
  override name = "DamagedLogError";

  constructor(readonly damage: LogDamage) {
    const { path, position, kind, firstOffset, lastOffset, because, directory } = damage;
    super(
      `the batch at position ${position} of ${path} ${describeFault(kind)}, but ${because}: ` +
        `${describeOffsets(firstOffset, lastOffset)} damaged; ${remedyFor(directory)}`,
    );
  }
}

/** `log repair` leaves this file in a partition's directory if it has removed records. */
export const REPAIR_MARKER = "damaged-records-removed";

/** A repaired log has gaps where other replicas have records, so it must be replicated again. */
export class RepairedLogError extends Error {
  override name = "RepairedLogError";

  constructor(directory: string) {
    super(
      `a repair has removed records from ${directory} that other replicas may have; it is replicated ` +
        `again once another replica leads, or delete ${REPAIR_MARKER} there to use it as it is`,
    );
  }
}
