/** Compares a listing of the source's topics with the mirror topics, and decides what one poll reads. */
import type { TopicMetadata } from "../../../client/cluster.ts";
import { isSameTopic } from "../../../client/mirror/source_topics.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import {
  mirrorSettingsOf,
  mirrorTopicOf,
  mirrorTopicsOf,
} from "../../../cluster/image/mirror_topics.ts";
import type { MirrorTopic } from "../../../config/mirror/model.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { ErrorCode } from "../../../protocol/errors.ts";

/** With more topics, the polls take turns, which bounds the cost of an idle mirror. */
const REFRESHED_TOPICS_MAX = 1_000;

export interface PollPlan {
  /** The topics to create or update. */
  readonly due: TopicMetadata[];
  /** The mirror topics that the listing lacks, or has with another ID. */
  readonly missing: Map<string, MirrorTopic>;
  /** The due topics that have no local topic. */
  readonly newTopics: readonly string[];
}

export function awaitsFinalCopy(topic: MirrorTopic | null): boolean {
  return topic?.state === "sealed" && !topic.isForced && !topic.hasFinalMetadata;
}

export interface PlanInput {
  /** It must be older than the listing. */
  readonly image: MetadataImage;
  readonly listed: ReadonlyMap<string, TopicMetadata>;
  readonly isSelected: (name: string) => boolean;
  readonly pollCount: number;
  /** The topics that had a problem in the previous poll. */
  readonly retried: ReadonlySet<string>;
}

export function* planPoll(
  { image, listed, isSelected, pollCount, retried }: PlanInput,
): Steps<PollPlan> {
  const due: TopicMetadata[] = [];
  const routine: TopicMetadata[] = [];
  const missing = new Map<string, MirrorTopic>();
  for (const [name, mirror] of mirrorTopicsOf(image)) {
    yield;
    if (mirror.state !== "mirroring" && !awaitsFinalCopy(mirror)) continue;
    const topic = listed.get(name);
    if (topic === undefined || !isSameTopic(topic, mirror.sourceTopicId)) {
      missing.set(name, mirror);
      continue;
    }
    const hasGrown = topic.partitions.length > image.topicsByName.get(name)!.partitions.length;
    (hasGrown || awaitsFinalCopy(mirror) || retried.has(name) ? due : routine).push(topic);
  }
  const { sourceClusterId } = mirrorSettingsOf(image)!;
  const newTopics: string[] = [];
  for (const [name, topic] of listed) {
    yield;
    if (mirrorTopicOf(image, name)?.sourceClusterId === sourceClusterId) continue;
    if (topic.errorCode !== ErrorCode.NONE || topic.partitions.length === 0 || !isSelected(name)) {
      continue;
    }
    due.push(topic);
    if (!image.topicsByName.has(name)) newTopics.push(name);
  }
  const turns = Math.ceil(routine.length / REFRESHED_TOPICS_MAX);
  const refreshed = routine.filter((_, index) => index % turns === pollCount % turns);
  return { due: due.concat(refreshed), missing, newTopics };
}
