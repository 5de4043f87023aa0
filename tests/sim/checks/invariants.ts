/** Conditions that must hold under any fault, checked by inspecting the nodes. */
import type { Controller } from "../../../cluster/controller/controller.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { MetadataLoader } from "../../../cluster/metadata/metadata_loader.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import type { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { TopicLogConfigs } from "../../../cluster/replicas/topic_log_configs.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import type { RaftNode } from "../../../raft/raft_node.ts";
import type { PartitionLog } from "../../../storage/log/log.ts";
import type { LogConfig } from "../../../storage/log/log_config.ts";
import { bytesOf } from "../../../storage/testing/test_log.ts";
import type { Broker } from "../../../server/broker.ts";
import { applyStoredConfigs } from "../../../server/dynamic_configs.ts";
import type { World } from "../core/simulation.ts";
import type { Machine } from "../core/machine.ts";

const BYTES_MAX = 1 << 20;

/** The private parts of a node that the simulation inspects. */
interface Inside {
  readonly replicas: ReplicaManager;
  readonly metadata: {
    readonly raft: RaftNode;
    readonly loader: MetadataLoader;
    readonly controller: Controller;
  };
  readonly directories: { readonly metadataDirectoryId: string };
}

export const inside = (broker: Broker) => broker as unknown as Inside;

/** Yields the bytes of the batches in a range of offsets, with their base offsets. */
export function* batchesIn(
  log: PartitionLog,
  from: number = log.logStartOffset,
  to: number = log.logEndOffset,
): Generator<[number, Uint8Array]> {
  for (let offset = from; offset < to;) {
    const start = offset;
    for (const batch of batchesOf(bytesOf(log.read(offset, BYTES_MAX, to, true)))) {
      yield [batch.baseOffset, batch.bytes.subarray(batch.at, batch.end)];
      offset = batch.nextOffset;
    }
    if (offset === start) return;
  }
}

export function isSameBytes(a: Uint8Array, b: Uint8Array | undefined): boolean {
  if (a.length !== b?.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function describeBatch(bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return "no batch";
  const [batch] = batchesOf(bytes);
  const { baseOffset, lastOffset, leaderEpoch, crc, isValid } = batch;
  const state = isValid ? "" : ", corrupt";
  return `batch ${baseOffset} to ${lastOffset} (epoch ${leaderEpoch}, CRC ${crc}${state})`;
}

/** Includes the topic id, because a topic may be deleted and created again. */
const nameOf = ({ topic, index, topicId }: Partition): string => `${topic}-${index} (${topicId})`;

/** The state of the checks of one replica, for the lifetime of its process. */
interface Progress {
  readonly name: string;
  highWatermark: number;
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

  constructor(private readonly world: World, private readonly machines: readonly Machine[]) {}

  check(): void {
    for (const { id, broker } of this.machines) {
      if (broker === null) continue;
      const { replicas, metadata: { raft } } = inside(broker);
      const { leaderId, epoch } = raft.leaderAndEpoch;
      if (leaderId === id) this.checkLeader("the metadata log", epoch, id);
      for (const partition of replicas.openPartitions) this.checkPartition(id, partition);
    }
  }

  /** An epoch has at most one leader. */
  private checkLeader(what: string, epoch: number, id: number): void {
    const key = `${what} ${epoch}`;
    const known = this.leaders.get(key) ?? id;
    this.leaders.set(key, known);
    if (known === id) return;
    this.world.fail(`${what} has two leaders in epoch ${epoch}: ${known} and ${id}`);
  }

  private checkPartition(id: number, partition: Partition): void {
    const { log, leaderEpoch } = partition;
    if (log.isOffline) return;
    const progress = this.progress.get(partition) ?? this.checkOpened(id, partition);
    const { name, highWatermark: seen } = progress;
    if (partition.isLeader && progress.leaderEpoch !== leaderEpoch) {
      progress.leaderEpoch = leaderEpoch;
      this.checkLeader(name, leaderEpoch, id);
    }
    const { highWatermark } = log;
    if (highWatermark === seen || this.corruptedTopics.has(partition.topic)) return;
    if (highWatermark < seen) {
      this.world.fail(
        `${name}: the high watermark of node ${id} goes from ${seen} to ${highWatermark}`,
      );
    }
    progress.highWatermark = highWatermark;
    this.compare(id, name, batchesIn(log, seen, highWatermark));
  }

  /** A replica never uses the log of another topic. */
  private checkOpened(id: number, partition: Partition): Progress {
    const { log, topicId } = partition;
    const name = nameOf(partition);
    if (log.topicId !== topicId) {
      this.world.fail(`${name}: node ${id} uses the log of topic ${log.topicId}`);
    }
    const progress = { name, highWatermark: log.logStartOffset, leaderEpoch: -1 };
    this.progress.set(partition, progress);
    return progress;
  }

  /** A committed batch has the same bytes on all nodes, at all times. */
  private compare(id: number, name: string, batches: Iterable<[number, Uint8Array]>): void {
    const committed = this.committed.get(name) ?? new Map<number, Uint8Array>();
    this.committed.set(name, committed);
    for (const [offset, batch] of batches) {
      const known = committed.get(offset);
      if (known === undefined) committed.set(offset, batch);
      else if (!isSameBytes(known, batch)) {
        this.world.fail(
          `${name}: node ${id} has ${describeBatch(batch)}, ` +
            `but ${describeBatch(known)} was committed`,
        );
      }
    }
  }

  /** Whether all nodes have the same metadata and log end offsets, and everything is committed. */
  get areAtRest(): boolean {
    const ends = new Map<string, number>();
    const isAt = (name: string, end: number, committed: number) => {
      if (!ends.has(name)) ends.set(name, end);
      return ends.get(name) === end && committed === end;
    };
    return this.machines.every(({ broker }) => {
      if (broker === null) return false;
      const { replicas, metadata: { raft } } = inside(broker);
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
      const { replicas, metadata: { loader } } = inside(machine.broker!);
      const expected = expectedConfigs(machine, loader.image);
      for (const partition of replicas.openPartitions) {
        this.checkConfig(machine.id, partition, expected.of(partition.topic));
        if (!this.corruptedTopics.has(partition.topic)) this.checkComplete(machine.id, partition);
      }
    }
  }

  private checkConfig(id: number, partition: Partition, expected: LogConfig): void {
    for (const key of Object.keys(expected) as (keyof LogConfig)[]) {
      const [wanted, found] = [expected, partition.log.config].map((config) =>
        JSON.stringify(config[key])
      );
      if (found === wanted) continue;
      this.world.fail(`${nameOf(partition)}: node ${id} enforces ${key}=${found}, not ${wanted}`);
    }
  }

  private checkComplete(id: number, partition: Partition): void {
    const name = nameOf(partition);
    const found = new Map(batchesIn(partition.log));
    this.compare(id, name, found);
    for (const [offset, batch] of this.committed.get(name)!) {
      if (offset < partition.log.logStartOffset || found.has(offset)) continue;
      this.world.fail(`${name}: node ${id} lacks ${describeBatch(batch)}`);
    }
  }
}

/** Computes the log configs from the configuration file and the metadata, without the node's caches. */
function expectedConfigs({ id, properties }: Machine, image: MetadataImage): TopicLogConfigs {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(properties)));
  applyStoredConfigs(config, image, id);
  return new TopicLogConfigs(config, () => image);
}
