/** Decides at which offset a group resumes in the source. If the order of two commits is unknown, no record is skipped. */
import { NEVER_COPIED, type OffsetOrigin } from "../../../protocol/data/offset_origin.ts";
import { type OffsetAndMetadata, partitionName } from "../../admin/group_offsets.ts";
import { firstUnreadStray } from "./strays.ts";
import { afterStrays, type Tail, type TailSummary } from "./tail.ts";
import { translateCommit } from "./translate_commit.ts";

export interface GroupOffset extends OffsetAndMetadata {
  readonly groupId: string;
  readonly isShare: boolean;
  readonly origin?: OffsetOrigin;
}

export interface TranslatedOffset extends GroupOffset {
  readonly sourceOffset: number;
  /** The offset that the source had when this one was planned. */
  readonly replaces?: number;
}

export interface SurveyedTail extends Tail, TailSummary {
  /** Whether an earlier run had started to roll back the topic. */
  readonly isRerun: boolean;
  /** Whether an earlier run has completed it. */
  readonly isCopiedBack: boolean;
  /** Like `translated`, but counting stray records. */
  readonly sourceOffsets: ReadonlyMap<number, number>;
}

interface Resolution {
  readonly commit?: TranslatedOffset;
  readonly warning?: string;
}

/** Whether the source's offset must stay. OffsetFetch returns no commit times, so both are compared with the last copy. */
function isNewer(
  theirs: number,
  wanted: number,
  { origin }: GroupOffset,
  tail: SurveyedTail,
  mayHaveResumed: boolean,
): boolean {
  const copied = origin?.copiedOffset ?? NEVER_COPIED;
  if (tail.isCopiedBack || origin?.isCopy || theirs < copied) return true;
  if (mayHaveResumed || theirs > afterStrays(tail, tail.promotionOffset)) return theirs >= wanted;
  return theirs > wanted && theirs !== copied;
}

/** @param mayHaveResumed Whether clients are using the source after an incomplete run. */
export function resolveCommit(
  ours: GroupOffset,
  current: OffsetAndMetadata | undefined,
  tail: SurveyedTail,
  mayHaveResumed: boolean,
): Resolution {
  const name = partitionName(ours.topic, ours.partition);
  // An offset beyond the source's end would skip the copied records.
  const theirs = current && current.offset <= tail.source.end ? current.offset : undefined;
  const wanted = tail.sourceOffsets.get(ours.offset)!;
  const stray = firstUnreadStray(tail, theirs ?? 0, wanted);
  const commit = {
    ...ours,
    ...translateCommit(ours, tail.sourceOffsets, stray),
    replaces: current?.offset,
  };
  const { sourceOffset, metadata } = commit;
  const remedy = `\`takhin group reset-offsets\` can set it to ${wanted} there`;
  const warning = stray === undefined || ours.offset <= tail.promotionOffset
    ? undefined
    : `it resumes at the stray record at offset ${stray} of ${name} in the source, so it ` +
      `receives later records again; to skip the stray records instead, ${remedy}`;
  // A share group can have a copy although the source never reported a start offset.
  if (current === undefined && (tail.isCopiedBack || (ours.origin?.isCopy && !ours.isShare))) {
    return { warning: `it has no offset of ${name} in the source (deleted or expired); ${remedy}` };
  }
  if (theirs === undefined) return { commit, warning };
  const isKept = isNewer(theirs, sourceOffset, ours, tail, mayHaveResumed);
  if (theirs === sourceOffset) {
    const isUnchanged = isKept || current!.metadata === metadata;
    return isUnchanged ? { warning } : { commit, warning };
  }
  const mayBeCopy = !ours.origin && !ours.isShare && (ours.leaderEpoch ?? -1) < 0 &&
    ours.offset <= tail.promotionOffset;
  const replaced = `its offset ${theirs} of ${name} in the source becomes ${sourceOffset}, which ` +
    "may be an older copy; if you reset the group there, repeat that after the rollback";
  if (!isKept) return { commit, warning: mayBeCopy ? replaced : warning };
  return {
    warning: `it keeps offset ${theirs} of ${name} in the source, which may be newer than its ` +
      `offset ${ours.offset} here; ${remedy}`,
  };
}
