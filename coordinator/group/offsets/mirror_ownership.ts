/** An offset in a mirror topic follows the source until a client commits it here (ADR 59). */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mirrorSettingsOf, mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import type { MirrorSettings } from "../../../config/mirror/model.ts";
import { groupSelector } from "../../../config/mirror/topic_selection.ts";
import {
  NEVER_COPIED,
  type OffsetOrigin,
  SOURCE_OWNS_OFFSETS,
} from "../../../protocol/data/offset_origin.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { type CommittedOffset, NO_EXPIRY, NO_LEADER_EPOCH } from "./committed_offset.ts";
import type { OffsetStore } from "./offset_store.ts";

const selectors = new WeakMap<MirrorSettings, (groupId: string) => boolean>();

/** Older versions stored no origin, but their copies have neither an epoch nor an expiration time. */
export function isCopy({ origin, leaderEpoch, expireTimeMs }: CommittedOffset): boolean {
  return origin?.isCopy ?? (leaderEpoch === NO_LEADER_EPOCH && expireTimeMs === NO_EXPIRY);
}

/** Returns the origin to store with a client's commit, if the cluster has a mirror of the topic. */
export function commitOrigin(
  image: MetadataImage,
  store: OffsetStore,
  groupId: string,
  topic: string,
  partition: number,
): OffsetOrigin | undefined {
  if (mirrorTopicOf(image, topic) === null) return undefined;
  const copiedOffset = store.find(groupId, topic, partition)?.origin?.copiedOffset ?? NEVER_COPIED;
  // A rollback needs the last copy even after the mirror has stopped.
  if (copiedOffset === NEVER_COPIED && mirrorSettingsOf(image) === null) return undefined;
  return { isCopy: false, copiedOffset };
}

/** Throws POLICY_VIOLATION if the mirror would undo a deletion. Deleting a client's commit returns it to the source. */
export function requireDeletable(
  { context, groups }: GroupEnvironment,
  groupId: string,
  deleted: Iterable<{ readonly topic: string; readonly offset?: CommittedOffset }>,
): void {
  if (groups.unfollowedCopies.has(groupId)) return;
  const image = context.image();
  const settings = mirrorSettingsOf(image);
  if (settings === null || !selectors.getOrInsertComputed(settings, groupSelector)(groupId)) return;
  const followed = [...deleted].filter(({ topic }) => {
    const state = mirrorTopicOf(image, topic)?.state;
    return state === "mirroring" || state === "sealed";
  });
  if (followed.length === 0 || followed.some(({ offset }) => offset && !isCopy(offset))) return;
  throw new KafkaError("POLICY_VIOLATION", SOURCE_OWNS_OFFSETS);
}
