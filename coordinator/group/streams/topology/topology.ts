/** The topology of a streams group: its subtopologies and the topics that they use. */
import type { StreamsGroupTopologyValue } from "../../../../protocol/group_records/23_streams_group_topology.ts";
import { hashOfString, hashOrder } from "../../consumer/assignors/hash_order.ts";

/** A topology as the heartbeat and the record encode it. */
export type TopologyValue = StreamsGroupTopologyValue;
export type Subtopology = TopologyValue["subtopologies"][number];
export type TopicInfo = Subtopology["stateChangelogTopics"][number];

export const namesOf = (topics: readonly TopicInfo[]): string[] => topics.map(({ name }) => name);

/** Returns the topics that a subtopology consumes: its source and repartition source topics. */
export function inputsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] {
  return [...new Set(sourceTopics.concat(namesOf(repartitionSourceTopics)))];
}

export function internalTopicsOf(subtopology: Subtopology): TopicInfo[] {
  return subtopology.repartitionSourceTopics.concat(subtopology.stateChangelogTopics);
}

export class Topology {
  readonly epoch: number;
  /**
   * Keyed by ID, in the order of Kafka's hash map. Derived partition counts can depend on this order,
   * and must match the internal topics that Kafka has created.
   */
  readonly subtopologies: ReadonlyMap<string, Subtopology>;
  /** The source, repartition and changelog topics. */
  readonly requiredTopics = new Set<string>();
  private readonly readers = new Map<string, string>();

  constructor({ epoch, subtopologies }: TopologyValue) {
    this.epoch = epoch;
    const ordered = hashOrder(subtopologies, ({ subtopologyId }) => hashOfString(subtopologyId));
    this.subtopologies = new Map(ordered.map((each) => [each.subtopologyId, each]));
    for (const subtopology of ordered) {
      for (const topic of inputsOf(subtopology)) {
        this.readers.set(topic, subtopology.subtopologyId);
        this.requiredTopics.add(topic);
      }
      for (const { name } of subtopology.stateChangelogTopics) this.requiredTopics.add(name);
    }
  }

  /** Returns the ID of the subtopology that consumes a topic. */
  readerOf(topic: string): string | undefined {
    return this.readers.get(topic);
  }

  /** The order of the subtopologies does not matter, but the order within each of them does. */
  equals({ epoch, subtopologies }: TopologyValue): boolean {
    return epoch === this.epoch && subtopologies.length === this.subtopologies.size &&
      subtopologies.every((other) => {
        const own = this.subtopologies.get(other.subtopologyId);
        return own !== undefined && canonical(own) === canonical(other);
      });
  }
}

const canonical = (subtopology: Subtopology) => JSON.stringify(knownFieldsOf(subtopology));

/** Drops a request's unknown tagged fields, whose tags could have another meaning in a record. */
export function knownFieldsOf(subtopology: Subtopology): Subtopology {
  const topic = ({ name, partitions, replicationFactor, topicConfigs }: TopicInfo) => ({
    name,
    partitions,
    replicationFactor,
    topicConfigs: topicConfigs.map(({ key, value }) => ({ key, value })),
  });
  return {
    subtopologyId: subtopology.subtopologyId,
    sourceTopics: subtopology.sourceTopics,
    sourceTopicRegex: subtopology.sourceTopicRegex,
    stateChangelogTopics: subtopology.stateChangelogTopics.map(topic),
    repartitionSinkTopics: subtopology.repartitionSinkTopics,
    repartitionSourceTopics: subtopology.repartitionSourceTopics.map(topic),
    copartitionGroups: subtopology.copartitionGroups.map((group) => ({
      sourceTopics: group.sourceTopics,
      sourceTopicRegex: group.sourceTopicRegex,
      repartitionSourceTopics: group.repartitionSourceTopics,
    })),
  };
}
