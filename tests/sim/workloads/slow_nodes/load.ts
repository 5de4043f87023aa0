/** The producers of one history, and the checks of their latencies and their records. */
import { checkProduced } from "../../checks/records.ts";
import { Consumer } from "../../clients/consumer.ts";
import {
  type Acknowledgment,
  PacedProducer,
  type PacedProducerOptions,
} from "../../clients/paced_producer.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import type { Traffic } from "../../faults/slow_node.ts";
import type { WatchedCluster } from "./cluster.ts";
import type { Layout } from "./layout.ts";

/** The time within which a write must be acknowledged, if the cluster can avoid the slow node. */
export const WRITE_MS_MAX = 5000;

const LATENCY_CHECK_INTERVAL_MS = 100;

/** The load of each busy partition. */
const RECORD_BYTES = 2000;
const RECORD_INTERVAL_MS = 250;

/** The load runs for this long before the first fault. */
const WARM_UP_MS_MIN = 1000;
export const WARM_UP_MS_MAX = 2000;

/** A request may have to time out before its batch is sent again. */
const DRAIN_MS_MAX = 40_000;

/** Above any ID that the controller assigns in a history. */
const FIRST_PRODUCER_ID = 1_000_000;

export type ProducerSpec = Omit<PacedProducerOptions, "producerId">;

/** Returns one producer for each partition of the topics that are not idle. */
export function evenLoad({ topics, brokerIds }: Layout): ProducerSpec[] {
  return topics.flatMap(({ name: topic, acks }) =>
    acks === null ? [] : brokerIds.map((_, partition) => ({
      topicPartition: { topic, partition },
      acks,
      recordBytes: RECORD_BYTES,
      intervalMs: RECORD_INTERVAL_MS,
    }))
  );
}

/** Returns the traffic of each broker under `evenLoad`. */
export function evenTraffic({ topics }: Layout): Traffic {
  const busy = topics.filter(({ acks }) => acks !== null);
  const replicas = busy.reduce((sum, { replicationFactor }) => sum + replicationFactor, 0);
  const bytesPerSecond = RECORD_BYTES * 1000 / RECORD_INTERVAL_MS;
  return {
    inbound: replicas * bytesPerSecond,
    outbound: (replicas - busy.length) * bytesPerSecond,
  };
}

export class Load {
  readonly producers: readonly PacedProducer[];
  private isRunning = true;

  /** Starts the producers. */
  constructor(private readonly cluster: WatchedCluster, specs: readonly ProducerSpec[]) {
    this.producers = specs.map((spec, i) =>
      new PacedProducer(cluster, { ...spec, producerId: FIRST_PRODUCER_ID + i })
    );
    const runs = Promise.all(this.producers.map((producer) => producer.run()));
    cluster.sim.watch(runs.then(() => this.isRunning = false));
  }

  /** Starts the producers, and waits until they have warmed up. */
  static async start(
    cluster: WatchedCluster,
    specs: readonly ProducerSpec[] = evenLoad(cluster.layout),
  ): Promise<Load> {
    const load = new Load(cluster, specs);
    await cluster.sim.sleep(cluster.sim.between(WARM_UP_MS_MIN, WARM_UP_MS_MAX));
    return load;
  }

  /** Fails the simulation if a record waits too long while `isBounded` holds for its producer. */
  boundLatency(isBounded: (producer: PacedProducer) => boolean = () => true): void {
    const { cluster, producers } = this;
    cluster.every(LATENCY_CHECK_INTERVAL_MS, () => {
      const late = producers.find((each) => each.waitedMs > WRITE_MS_MAX && isBounded(each));
      if (late === undefined) return;
      const { topic, partition } = late.topicPartition;
      cluster.sim.fail(
        `expected an acknowledgment within ${WRITE_MS_MAX} ms, ` +
          `but a write to ${topic}-${partition} has waited for ${late.waitedMs} ms`,
      );
    });
  }

  /** Returns once all records are acknowledged. */
  async stop(): Promise<void> {
    for (const producer of this.producers) producer.stop();
    const problems = () => this.isRunning ? ["timed out"] : [];
    await this.cluster.until("all writes are acknowledged", problems, DRAIN_MS_MAX);
  }

  /** Checks the acknowledged records. `mayBeLost` exempts records that had `acks=1`. */
  async verify(mayBeLost: (record: Acknowledgment) => boolean = () => false): Promise<void> {
    const { cluster } = this;
    await cluster.checkReplicas();
    await Promise.all(
      this.producers.map((producer) =>
        producer.options.acks === "all"
          ? checkProduced(cluster.createClient(), producer)
          : this.checkAcksOne(producer, mayBeLost)
      ),
    );
  }

  /** Without idempotence, retries may duplicate records. */
  private async checkAcksOne(
    { topicPartition, acknowledgments }: PacedProducer,
    mayBeLost: (record: Acknowledgment) => boolean,
  ): Promise<void> {
    const consumer = new Consumer(this.cluster.createClient(), topicPartition, false);
    await consumer.readUntil(await consumer.endOffset());
    const stored = new Set(consumer.records.map(({ value }) => value));
    const lost = acknowledgments.filter((each) => !stored.has(each.value) && !mayBeLost(each));
    if (lost.length === 0) return;
    const [{ value, leader, createdMs, latencyMs }] = lost;
    throw new InvariantViolationError(
      `${topicPartition.topic}-${topicPartition.partition}: expected to read every acks=1 record ` +
        `of a reachable leader, but ${lost.length} are lost; node ${leader} acknowledged ${value} ` +
        `at ${createdMs + latencyMs} ms`,
    );
  }
}
