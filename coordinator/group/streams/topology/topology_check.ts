/** Validates a topology without the cluster metadata. */
import { isCoordinatorTopic } from "../../../../config/internal_topics.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { topicNameProblem } from "../../../../storage/topic_partition.ts";
import { internalTopicsOf, namesOf, type Subtopology, type TopologyValue } from "./topology.ts";

/** The coordinator processes a topology without yielding, and stores it in one record. */
export const SUBTOPOLOGIES_MAX = 2_000;
/** Topics, topic configs, copartition groups and their members, over all subtopologies. */
export const TOPOLOGY_ENTRIES_MAX = 20_000;

export function invalidTopology(message: string): KafkaError {
  return new KafkaError("STREAMS_INVALID_TOPOLOGY", message);
}

/**
 * Returns every topic that the topology names, for authorization. Throws STREAMS_INVALID_TOPOLOGY if
 * the topology is too large, or if a name is illegal or belongs to a coordinator's topic.
 */
export function checkedTopicNames({ subtopologies }: TopologyValue): string[] {
  checkSize(subtopologies);
  const names = [
    ...new Set(
      subtopologies.flatMap((each) =>
        each.sourceTopics.concat(each.repartitionSinkTopics, namesOf(internalTopicsOf(each)))
      ),
    ),
  ];
  const prohibited = names.filter(isCoordinatorTopic);
  if (prohibited.length > 0) {
    throw invalidTopology(
      `Use of Kafka internal topics ${prohibited} in a Kafka Streams topology is prohibited.`,
    );
  }
  const illegal = names.filter((name) => topicNameProblem(name) !== null);
  if (illegal.length > 0) {
    throw invalidTopology(`Topic names ${abbreviate(illegal.join())} are not valid topic names.`);
  }
  return names;
}

/** A string in a response has at most 32,767 bytes, and so has each string that it may quote. */
const QUOTED_CHARS_MAX = 2_000;

/** Shortens client input for an error message or a status. */
export function abbreviate(text: string): string {
  return text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}...` : text;
}

function checkSize(subtopologies: readonly Subtopology[]): void {
  if (subtopologies.length > SUBTOPOLOGIES_MAX) {
    throw invalidTopology(
      `The topology has ${subtopologies.length} subtopologies, but the maximum is ` +
        `${SUBTOPOLOGIES_MAX}. Split the application.`,
    );
  }
  let entries = 0;
  for (const each of subtopologies) {
    entries += each.sourceTopics.length + each.repartitionSinkTopics.length;
    for (const { topicConfigs } of internalTopicsOf(each)) entries += 1 + topicConfigs.length;
    for (const group of each.copartitionGroups) {
      entries += 1 + group.sourceTopics.length + group.sourceTopicRegex.length +
        group.repartitionSourceTopics.length;
    }
  }
  if (entries > TOPOLOGY_ENTRIES_MAX) {
    throw invalidTopology(
      `The topology has ${entries} topics, topic configs and copartition entries, but the maximum ` +
        `is ${TOPOLOGY_ENTRIES_MAX}. Split the application.`,
    );
  }
}

/** Returns the first value that occurs twice. */
export function findDuplicate(values: readonly string[]): string | undefined {
  const seen = new Set<string>();
  return values.find((value) => seen.size === seen.add(value).size);
}

/**
 * Throws STREAMS_INVALID_TOPOLOGY if the topology contradicts itself. Kafka could not load a log
 * with a negative topology epoch or a repeated subtopology ID.
 */
export function checkStructure({ epoch, subtopologies }: TopologyValue): void {
  for (const { stateChangelogTopics } of subtopologies) {
    for (const { name, partitions } of stateChangelogTopics) {
      if (partitions === 0) continue;
      throw invalidTopology(
        `Changelog topic ${name} must have an undefined partition count, but it is set to ` +
          `${partitions}.`,
      );
    }
  }
  if (epoch < 0) throw invalidTopology(`The topology epoch is ${epoch}, but must not be negative.`);
  requireUnique("Subtopology", subtopologies.map(({ subtopologyId }) => subtopologyId));
  subtopologies.forEach(checkSubtopology);
}

function checkSubtopology(subtopology: Subtopology): void {
  const { sourceTopics, repartitionSourceTopics, stateChangelogTopics } = subtopology;
  requireUnique("Repartition topic", namesOf(repartitionSourceTopics));
  requireUnique("Changelog topic", namesOf(stateChangelogTopics));
  for (const { name, partitions, topicConfigs } of internalTopicsOf(subtopology)) {
    requireUnique("Topic config", topicConfigs.map(({ key }) => key));
    if (partitions < 0) {
      throw invalidTopology(`Topic ${name} has a negative partition count: ${partitions}.`);
    }
  }
  for (const group of subtopology.copartitionGroups) {
    const index = group.sourceTopics.find((i) => sourceTopics[i] === undefined) ??
      group.repartitionSourceTopics.find((i) => repartitionSourceTopics[i] === undefined);
    if (index === undefined) continue;
    throw invalidTopology(
      `A copartition group of subtopology ${abbreviate(subtopology.subtopologyId)} has the topic ` +
        `index ${index}, which is out of range.`,
    );
  }
}

function requireUnique(subject: string, values: readonly string[]): void {
  const duplicate = findDuplicate(values);
  if (duplicate === undefined) return;
  throw invalidTopology(`${subject} ${abbreviate(duplicate)} is listed more than once.`);
}
