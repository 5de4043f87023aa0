/** The changes that restores have made to a partition. Data objects are immutable, so its manifest has them. */
import type { AbortedRange } from "./data_object.ts";
import type { Entry, Manifest } from "./manifest.ts";

/** Offsets whose loss the operator has accepted. */
export interface Gap {
  readonly baseOffset: number;
  readonly nextOffset: number;
  /** The object without records that is listed instead, or null if the log was truncated. */
  readonly filler: string | null;
  /** The former entries, which a later restore lists again if their objects are intact. */
  readonly entries: readonly Entry[];
}

export interface RestoreEdits {
  /** Committed transactions that were aborted, because their last records may not be stored. */
  readonly aborted: readonly AbortedRange[];
  readonly gaps: readonly Gap[];
}

export interface EditedManifest extends Manifest {
  readonly restoreEdits?: RestoreEdits;
}

const NO_EDITS: RestoreEdits = { aborted: [], gaps: [] };

export function restoreEditsOf({ restoreEdits }: EditedManifest): RestoreEdits {
  return restoreEdits ?? NO_EDITS;
}

/** Whether a restore has aborted the producer's transaction that includes `offset`. */
export function isAbortedByRestore(
  aborted: readonly AbortedRange[],
  producerId: number,
  offset: number,
): boolean {
  return aborted.some((each) =>
    each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset
  );
}
