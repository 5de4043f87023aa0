/** One of the two clusters of a mirror history. Both share a clock and a network. */
import type { MetadataImage } from "../../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../../cluster/replicas/partition.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { SimulatedClient } from "../../clients/simulated_client.ts";
import { internalsOf } from "../../core/internals.ts";
import { CLIENT_PORT, Machine } from "../../core/machine.ts";
import type { Network } from "../../core/network.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";

export const CLIENT_ADDRESS = 101;

/** This outlasts a request timeout at the source, followed by a few of the mirror's polls. */
const LIVENESS_MS_MAX = 60_000;
const POLL_MS = 50;

/** Mirror histories are long, so idle nodes exchange fewer requests than in other simulations. */
const CONFIG = {
  "broker.heartbeat.interval.ms": "400",
  "replica.fetch.wait.max.ms": "400",
  "replica.lag.time.max.ms": "1200",
  "replica.socket.timeout.ms": "1000",
  "offsets.topic.num.partitions": "2",
  "log.cleaner.enable": "true",
  "log.cleaner.backoff.ms": "700",
  "log.cleaner.dedupe.buffer.size": "2097152",
} as const;

/** Waits until `problem` returns null. Its last result is the violation. */
export async function awaitResolved(
  sim: Simulation,
  problem: () => string | null | Promise<string | null>,
): Promise<void> {
  const deadlineMs = sim.nowMs + LIVENESS_MS_MAX;
  for (let found = await problem(); found !== null; found = await problem()) {
    if (sim.nowMs > deadlineMs) throw new InvariantViolationError(`after healing, ${found}`);
    await sim.sleep(POLL_MS);
  }
}

export interface Replica {
  readonly node: number;
  readonly partition: Partition;
}

export class Site {
  readonly sim: Simulation;
  readonly machines: readonly Machine[];
  private latest: MetadataImage | null = null;

  constructor(
    readonly name: "source" | "mirror",
    readonly network: Network,
    readonly ids: readonly number[],
    overrides: Readonly<Record<string, string>>,
  ) {
    this.sim = network.sim;
    const config = { ...CONFIG, ...overrides };
    this.machines = ids.map((id) => new Machine(this.sim, network, id, ids, undefined, { config }));
  }

  get bootstrapServers(): string {
    return this.ids.map((id) => `10.0.0.${id}:${CLIENT_PORT}`).join();
  }

  createClient(thinkTimeMsMax?: number): SimulatedClient {
    const { sim, network, ids } = this;
    return new SimulatedClient(sim, network, CLIENT_ADDRESS, ids, { thinkTimeMsMax });
  }

  async start(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.start()));
  }

  node(id: number): Machine {
    return this.machines[this.ids.indexOf(id)];
  }

  /** The latest metadata that any node was seen with. The cluster must have started once. */
  get image(): MetadataImage {
    for (const { broker } of this.machines) {
      if (broker === null) continue;
      const { image } = internalsOf(broker).metadata.loader;
      if (this.latest === null || image.offset > this.latest.offset) this.latest = image;
    }
    return this.latest!;
  }

  get controller(): Machine | undefined {
    return this.machines.find(({ id, broker }) =>
      broker !== null && internalsOf(broker).metadata.raft.leaderAndEpoch.leaderId === id
    );
  }

  partitionsOf(topics: readonly string[]): TopicPartition[] {
    return topics.flatMap((topic) =>
      this.image.topicsByName.get(topic)?.partitions.map((_, partition) => ({
        topic,
        partition,
      })) ??
        []
    );
  }

  /** The replicas on running nodes. */
  replicasOf({ topic, partition: index }: TopicPartition): Replica[] {
    return this.machines.flatMap(({ id, broker }) => {
      const partition = broker && internalsOf(broker).replicas.find(topic, index);
      return partition ? [{ node: id, partition }] : [];
    });
  }

  leaderOf(topicPartition: TopicPartition): Replica | undefined {
    return this.replicasOf(topicPartition).filter(({ partition }) => partition.isLeader)
      .sort((a, b) => b.partition.leaderEpoch - a.partition.leaderEpoch)[0];
  }

  /** Returns null if all nodes are ready and all replicas are in the ISR. */
  healthProblem(): string | null {
    const down = this.machines.find(({ broker }) => broker === null);
    if (down !== undefined) return `node ${down.id} is not ready`;
    for (const { name, partitions } of this.image.topicsByName.values()) {
      for (const [index, { leader, isr, replicas }] of partitions.entries()) {
        if (leader >= 0 && isr.length === replicas.length) continue;
        return `the ${this.name}'s ${name}-${index} has leader ${leader} and ISR ${isr}`;
      }
    }
    return null;
  }

  /** Waits until the cluster is healthy, and all replicas have committed their leader's log, up to `limitOf`. */
  untilReplicated(
    topics: readonly string[],
    limitOf: (each: TopicPartition) => number = () => Infinity,
  ): Promise<void> {
    return awaitResolved(this.sim, () => {
      for (const each of this.partitionsOf(topics)) {
        const end = Math.min(this.leaderOf(each)?.partition.log.logEndOffset ?? NaN, limitOf(each));
        const offsets = this.replicasOf(each).map(({ partition }) => partition.log.highWatermark);
        if (offsets.every((offset) => offset >= end)) continue;
        return `the ${this.name}'s ${each.topic}-${each.partition} ends at ${end}, but has high watermarks ${offsets}`;
      }
      return this.healthProblem();
    });
  }
}
