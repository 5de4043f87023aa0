/**
 * Adapts a mirror's state to restored logs. An unpromoted topic remains a prefix of the source's log, so
 * it gets no transaction markers, and its copy can resume.
 */
import type { MirrorTopic } from "../../config/mirror/model.ts";
import type { Random } from "../../lib/random.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { awaitsPromotion, MIRROR_PRODUCER_ID_MIN } from "../image/mirror_topics.ts";

/** No cluster issues this many IDs, even across restores, so an ID that much higher is a source's. */
const OWN_PRODUCER_IDS_MAX = 2 ** 40;

export interface RestoredMirrorLogs {
  readonly endOffsets: readonly number[];
  readonly isCompacted: boolean;
  /** Whether records before the end of a log were lost. */
  readonly hasGaps: boolean;
}

export function restoredMirrorTopic(
  topic: MirrorTopic,
  { endOffsets, isCompacted, hasGaps }: RestoredMirrorLogs,
): MirrorTopic {
  // The offsets of the new metadata log start at 0.
  const restored = { ...topic, revision: 0, previousRevision: undefined };
  if (!awaitsPromotion(topic)) {
    // Lost offsets are assigned again, and their new records are not the source's.
    const promotionOffsets = topic.promotionOffsets!.map((end, i) =>
      Math.min(end, endOffsets[i] ?? 0)
    );
    return { ...restored, promotionOffsets };
  }
  // The logs may be older than `caughtUpAtMs`, so tombstones may have expired since.
  const mayDiffer = hasGaps || (isCompacted && endOffsets.some((end) => end > 0));
  return {
    ...restored,
    state: topic.state === "sealed" && !topic.isForced ? "mirroring" : topic.state,
    hasFinalMetadata: false,
    unverified: topic.unverified ?? (mayDiffer ? "the topic was restored from a backup" : null),
  };
}

/** Continuing after a source's ID would move this cluster into the range that the source still uses. */
export function highestOwnProducerId(
  nextProducerId: number,
  highestStored: number,
  random: Random,
): number {
  const isForeign = nextProducerId >= MIRROR_PRODUCER_ID_MIN &&
    highestStored > nextProducerId + OWN_PRODUCER_IDS_MAX;
  // The foreign ID may conceal those of an earlier restore, which a random distance avoids.
  return isForeign
    ? nextProducerId + Math.floor(random.fraction() * OWN_PRODUCER_IDS_MAX)
    : Math.max(nextProducerId, highestStored);
}

export function heldMirrorWarnings(unpromotedCount: number): string[] {
  if (unpromotedCount === 0) return [];
  return [
    `${pluralize(unpromotedCount, "mirror topic")} will be read-only, and not copied. To follow ` +
    "the source again, including its deletion of records, run `takhin mirror start`. To keep the " +
    "restored records, run `takhin mirror promote --force`.",
  ];
}
