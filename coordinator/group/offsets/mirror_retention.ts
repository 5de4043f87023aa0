/** Keeps the offsets that a mirror has copied. Their groups are active in the source, but look idle here. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { awaitsPromotion, mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { type CommittedOffset, NO_LEADER_EPOCH } from "./committed_offset.ts";

/** Promotion times are not stored, so reloading the shard restarts the retention. */
export class MirrorRetention {
  /** When a check first found each topic promoted, by topic ID. */
  private promotedAtMs = new Map<string, number>();

  /** Returns a test for whether an offset that would otherwise expire must be retained. */
  startCheck(
    image: () => MetadataImage,
    nowMs: number,
    retentionMs: number,
  ): (topic: string, offset: CommittedOffset) => boolean {
    const earlier = this.promotedAtMs;
    const current = this.promotedAtMs = new Map<string, number>();
    return (topic, { leaderEpoch, topicId }) => {
      // If a client's commit expired, the mirror would replace it with an older copy.
      if (awaitsPromotion(mirrorTopicOf(image(), topic))) return true;
      const state = mirrorTopicOf(image(), topic)?.state;
      if (state === undefined || leaderEpoch !== NO_LEADER_EPOCH) return false;
      if (state !== "promoted") return true;
      const sinceMs = earlier.get(topicId) ?? nowMs;
      current.set(topicId, sinceMs);
      return nowMs - sinceMs < retentionMs;
    };
  }
}
