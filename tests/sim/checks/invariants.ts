/** Conditions that must hold under any fault, checked by inspecting the nodes. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import { TopicLogConfigs } from "../../../cluster/replicas/topic_log_configs.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import type { LogConfig } from "../../../storage/log/log_config.ts";
import { applyStoredConfigs } from "../../../server/dynamic_configs.ts";
import { describeBatch, internalsOf, isSameBytes, readBatches } from "../core/internals.ts";
import type { Simulation } from "../core/simulation.ts";
import type { Machine } from "../core/machine.ts";

/** Includes the topic id, because a topic may be deleted and created again. */
const nameOf = ({ topic, index, topicId }: Partition): string => `${topic}-${index} (${topicId})`;

const isEligible = (id: number, { image }: Partition): boolean =>
  image === null || image.isr.includes(id) || image.elr.includes(id);

/** The state of the checks of one replica, for the lifetime of its process. */
interface Progress {
  readonly name: string;
  highWatermark: number;
  startOffset: number;
  leaderEpoch: number;
}

export class Invariants {
  /** The leader of each partition in each epoch. */
  private readonly leaders = new Map<string, number>();
  /** The batches that were ever committed on any node, by partition and base offset. */
  private readonly committed = new Map<string, Map<number, Uint8Array>>();
  private readonly progress = new WeakMap<Partition, Progress>();
  /** Topics whose records a scenario checks itself, because it corrupts them. */
  readonly corruptedTopics = new Set<string>();
  /** Topics whose records a scenario checks itself, because each replica compacts them separately. */
  readonly compactedTopics = new Set<string>();

  constructor(private readonly sim: Simulation, private readonly machines: readonly Machine[]) {}

  check(): void {
    for (const { id, broker } of this.machines) {
      if (broker === null) continue;
      const { replicas, metadata: { raft } } = internalsOf(broker);
      const { leaderId, epoch } = raft.leaderAndEpoch;
      if (leaderId === id) this.checkLeader("the metadata log", epoch, id);
      for (const partition of replicas.openPartitions) this.checkPartition(id, partition);
    }
  }

  /** An epoch has at most one leader. */
  private checkLeader(log: string, epoch: number, id: number): void {
    const key = `${log} ${epoch}`;
    const recorded = this.leaders.get(key) ?? id;
    this.leaders.set(key, recorded);
    if (recorded === id) return;
    this.sim.fail(`${log} has two leaders in epoch ${epoch}: ${recorded} and ${id}`);
  }

  private checkPartition(id: number, partition: Partition): void {
    const { log, leaderEpoch } = partition;
    if (log.isOffline) return;
    const progress = this.progress.get(partition) ?? this.checkOpened(id, partition);
    // A follower replicates its log again if its leader starts earlier (ADR 40), or if it may have
    // missed a tombstone (ADR 62), but only once it cannot be elected.
    const isCompacted = this.compactedTopics.has(partition.topic);
    const mayStartOver = isCompacted || log.logStartOffset < progress.startOffset;
    if (mayStartOver && !isEligible(id, partition)) progress.highWatermark = log.logStartOffset;
    progress.startOffset = log.logStartOffset;
    const { name, highWatermark: checkedOffset } = progress;
    if (partition.isLeader && progress.leaderEpoch !== leaderEpoch) {
      progress.leaderEpoch = leaderEpoch;
      this.checkLeader(name, leaderEpoch, id);
    }
    // A rebuild from the object store empties the log before it moves it forward.
    if (log.isTiered && partition.truncation !== null) return;
    const { highWatermark, localStartOffset } = log;
    if (highWatermark === checkedOffset || this.corruptedTopics.has(partition.topic)) return;
    if (highWatermark < checkedOffset) {
      this.sim.fail(
        `${name}: the high watermark of node ${id} went back from ${checkedOffset} to ${highWatermark}`,
      );
    }
    progress.highWatermark = highWatermark;
    if (isCompacted) return;
    const from = Math.max(checkedOffset, localStartOffset);
    this.compare(id, name, readBatches(log, from, highWatermark));
  }

  /** The batches of a partition that were ever committed, by base offset. */
  committedBatches(partition: Partition): ReadonlyMap<number, Uint8Array> {
    return this.committed.get(nameOf(partition)) ?? new Map();
  }

  /** A replica never uses the log of another topic. */
  private checkOpened(id: number, partition: Partition): Progress {
    const { log, log: { logStartOffset: startOffset }, topicId } = partition;
    const name = nameOf(partition);
    if (log.topicId !== topicId) {
      this.sim.fail(`${name}: node ${id} uses the log of topic ${log.topicId}`);
    }
    const progress = { name, highWatermark: startOffset, startOffset, leaderEpoch: -1 };
    this.progress.set(partition, progress);
    return progress;
  }

  /** A committed batch has the same bytes on all nodes, at all times. */
  private compare(id: number, name: string, batches: Iterable<[number, Uint8Array]>): void {
    const committed = this.committed.get(name) ?? new Map<number, Uint8Array>();
    this.committed.set(name, committed);
    for (const [offset, batch] of batches) {
      const recorded = committed.get(offset);
      if (recorded === undefined) committed.set(offset, batch);
      else if (!isSameBytes(recorded, batch)) {
        this.sim.fail(
          `${name}: node ${id} has ${describeBatch(batch)}, ` +
            `but ${describeBatch(recorded)} was committed`,
        );
      }
    }
  }

  /** Whether all nodes have the same metadata and log end offsets, and everything is committed. */
  get hasConverged(): boolean {
    const ends = new Map<string, number>();
    const isAt = (name: string, end: number, committed: number) => {
      if (!ends.has(name)) ends.set(name, end);
      return ends.get(name) === end && committed === end;
    };
    return this.machines.every(({ broker }) => {
      if (broker === null) return false;
      const { replicas, metadata: { raft } } = internalsOf(broker);
      return isAt("metadata", raft.logEndOffset, raft.highWatermark) &&
        [...replicas.openPartitions].every(({ log }) =>
          isAt(log.name, log.logEndOffset, log.highWatermark)
        );
    });
  }

  /** In an idle cluster, each replica has exactly the committed batches and the current configs. */
  checkEnd(): void {
    this.check();
    for (const machine of this.machines) {
      const { replicas, metadata: { loader } } = internalsOf(machine.broker!);
      const expected = expectedConfigs(machine, loader.image);
      for (const partition of replicas.openPartitions) {
        this.checkConfig(machine.id, partition, expected.of(partition.topic));
        const { topic } = partition;
        if (this.corruptedTopics.has(topic) || this.compactedTopics.has(topic)) continue;
        this.checkComplete(machine.id, partition);
      }
    }
  }

  private checkConfig(id: number, partition: Partition, expected: LogConfig): void {
    for (const key of Object.keys(expected) as (keyof LogConfig)[]) {
      const [expectedValue, actual] = [expected, partition.log.config].map((config) =>
        JSON.stringify(config[key])
      );
      if (actual === expectedValue) continue;
      this.sim.fail(
        `${nameOf(partition)}: node ${id} enforces ${key}=${actual}, not ${expectedValue}`,
      );
    }
  }

  private checkComplete(id: number, partition: Partition): void {
    const name = nameOf(partition);
    const actual = new Map(readBatches(partition.log));
    this.compare(id, name, actual);
    for (const [offset, batch] of this.committedBatches(partition)) {
      if (offset < partition.log.localStartOffset || actual.has(offset)) continue;
      this.sim.fail(`${name}: node ${id} lacks ${describeBatch(batch)}`);
    }
  }
}

/** Computes the log configs from the configuration file and the metadata, without the node's caches. */
function expectedConfigs({ id, properties }: Machine, image: MetadataImage): TopicLogConfigs {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(properties)));
  applyStoredConfigs(config, image, id);
  return new TopicLogConfigs(config, () => image);
}
