/**
 * Converts partitions between topic names (classic protocol) and topic IDs. Unknown topics are
 * dropped.
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import {
  type Assignment,
  listPartitions,
  type Target,
  type TopicPartitions,
} from "../modern/assignment.ts";

export interface NamedPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export function listTopicIds(
  named: readonly NamedPartitions[],
  { topicsByName }: MetadataImage,
): TopicPartitions[] {
  return named.flatMap(({ topic, partitions }) => {
    const found = topicsByName.get(topic);
    return found === undefined ? [] : [{ topicId: found.id, partitions }];
  });
}

export function listTopicNames(
  assignment: Assignment | Target,
  { topicsById }: MetadataImage,
): { topic: string; partitions: number[] }[] {
  return listPartitions(assignment).flatMap(({ topicId, partitions }) => {
    const found = topicsById.get(topicId);
    return found === undefined ? [] : [{ topic: found.name, partitions }];
  });
}
