/** Derives the partition counts of a topology's repartition and changelog topics. */
import { inputsOf, namesOf, type Subtopology, type Topology } from "./topology.ts";
import { abbreviate, invalidTopology } from "./topology_check.ts";

/** Returns the partition count of a topic, or undefined if the topic does not exist. */
export type ExistingCount = (topic: string) => number | undefined;

/** Topics have partition counts that the topology cannot work with. */
export class PartitionCountError extends Error {
  override name = "PartitionCountError";
}

export class PartitionCounts {
  private readonly subtopologies: readonly Subtopology[];
  private readonly derived = new Map<string, number>();
  private readonly repartitionTopics = new Set<string>();
  /** The repartition topics that declare their partition count. */
  private readonly fixedTopics = new Set<string>();

  /**
   * All source topics must exist. Throws `PartitionCountError`, or STREAMS_INVALID_TOPOLOGY if a
   * count cannot be derived.
   */
  constructor(topology: Topology, private readonly existing: ExistingCount) {
    this.subtopologies = [...topology.subtopologies.values()];
    for (const { repartitionSourceTopics } of this.subtopologies) {
      for (const { name, partitions } of repartitionSourceTopics) {
        this.repartitionTopics.add(name);
        if (partitions === 0) continue;
        this.fixedTopics.add(name);
        this.derived.set(name, partitions);
      }
    }
    this.deriveRepartitionTopics();
    this.enforceCopartitioning();
    this.deriveChangelogTopics();
  }

  /** Returns the partition count that an internal topic must have. */
  required(topic: string): number {
    return this.derived.get(topic)!;
  }

  /** Returns the partition count of an input topic, as it is or as it will be created. */
  actual(topic: string): number {
    return this.existing(topic) ?? this.required(topic);
  }

  /** A subtopology has one task per partition of its largest input topic. */
  taskCount(subtopology: Subtopology): number {
    return largest(inputsOf(subtopology).map((topic) => this.actual(topic)));
  }

  /**
   * A repartition topic gets the largest count among its writer's inputs. As in Kafka, inputs whose
   * count is still unknown are ignored, so each pass resolves the writers with any known input.
   */
  private deriveRepartitionTopics(): void {
    const { derived } = this;
    const readers = new Map<string, { largestInput: number }[]>();
    let pending = this.subtopologies.map((each) => {
      const inputs = namesOf(each.repartitionSourceTopics);
      const known = each.sourceTopics.map((topic) => this.existing(topic)!)
        .concat(inputs.map((topic) => derived.get(topic) ?? 0));
      const writer = { sinks: each.repartitionSinkTopics, largestInput: largest(known) };
      for (const topic of inputs) {
        (readers.get(topic) ?? readers.set(topic, []).get(topic)!).push(writer);
      }
      return writer;
    });
    for (let before = Infinity; pending.length < before;) {
      before = pending.length;
      pending = pending.filter(({ sinks, largestInput }) => {
        if (largestInput === 0) return true;
        for (const sink of sinks) {
          if (derived.has(sink)) continue;
          derived.set(sink, largestInput);
          for (const reader of readers.get(sink) ?? []) {
            reader.largestInput = Math.max(reader.largestInput, largestInput);
          }
        }
        return false;
      });
    }
    const isUnknown = (topic: string) => !derived.has(topic);
    const failure = "Failed to compute number of partitions for all repartition topics";
    if (pending.some(({ sinks }) => sinks.some(isUnknown))) {
      throw invalidTopology(
        `${failure}. There may be loops in the topology that cannot be resolved.`,
      );
    }
    if (this.repartitionTopics.values().some(isUnknown)) {
      throw invalidTopology(
        `${failure}, because a repartition source topic is never used as a sink topic.`,
      );
    }
  }

  private enforceCopartitioning(): void {
    const fixedCounts = new Set(Array.from(this.fixedTopics, (topic) => this.actual(topic)));
    for (const { copartitionGroups, sourceTopics, repartitionSourceTopics } of this.subtopologies) {
      for (const group of copartitionGroups) {
        const topics = group.sourceTopics.map((i) => sourceTopics[i])
          .concat(group.repartitionSourceTopics.map((i) => repartitionSourceTopics[i].name));
        if (topics.length > 0) this.copartition([...new Set(topics)], fixedCounts);
      }
    }
  }

  /**
   * Source topics determine the count of their copartition group. Without them, the declared counts
   * do; as in Kafka, those of the whole topology. Otherwise the largest count applies.
   */
  private copartition(topics: readonly string[], fixedCounts: ReadonlySet<number>): void {
    const sources = topics.filter((topic) => !this.repartitionTopics.has(topic));
    const compared = sources.length > 0 ? sources : topics;
    const counts = compared.map((topic) => this.actual(topic));
    const candidates = sources.length > 0 ? new Set(counts) : fixedCounts;
    if (candidates.size > 1) {
      const listed = compared.toSorted().map((topic) => `${topic}=${this.actual(topic)}`);
      throw new PartitionCountError(
        "Following topics do not have the same number of partitions: " +
          `[{${abbreviate(listed.join(", "))}}]`,
      );
    }
    const [count = largest(counts)] = candidates;
    for (const topic of topics) {
      if (this.fixedTopics.has(topic) && this.actual(topic) !== count) {
        throw new PartitionCountError(
          `Number of partitions [${this.actual(topic)}] of repartition topic [${topic}] doesn't ` +
            `match number of partitions [${count}] of the source topic.`,
        );
      }
      if (this.repartitionTopics.has(topic)) this.derived.set(topic, count);
    }
  }

  private deriveChangelogTopics(): void {
    const taskCounts = this.subtopologies.map((each) => this.taskCount(each));
    this.subtopologies.forEach(({ subtopologyId, stateChangelogTopics }, i) => {
      if (taskCounts[i] === 0) {
        throw invalidTopology(
          `No source topics found for subtopology ${abbreviate(subtopologyId)}`,
        );
      }
      for (const { name } of stateChangelogTopics) this.derived.set(name, taskCounts[i]);
    });
  }
}

function largest(counts: readonly number[]): number {
  return counts.reduce((a, b) => Math.max(a, b), 0);
}
