/** Idempotent acks=all producers, and the check that their acknowledged records were not lost. */
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { checkProduced } from "../../checks/records.ts";
import { Producer } from "../../clients/producer.ts";
import type { Deployment } from "../../clusters/deployment.ts";

export const TOPIC = "a";
export const PARTITIONS: readonly TopicPartition[] = [0, 1].map((partition) => ({
  topic: TOPIC,
  partition,
}));

export class Workload {
  private readonly producers: readonly Producer[];
  private readonly running: Promise<unknown>;
  private isStopping = false;

  /** Starts one producer per partition. `name` prefixes their records and must be unique in the history. */
  constructor(private readonly deployment: Deployment, name: string) {
    this.producers = PARTITIONS.map((topicPartition) =>
      new Producer(deployment.createClient(), `${name}${topicPartition.partition}`, topicPartition)
    );
    this.running = Promise.all(this.producers.map((producer) => {
      const isDone = () => this.isStopping && producer.acknowledged.length > 0;
      return deployment.sim.watch(producer.run(isDone));
    }));
  }

  /** Returns once every producer has written something and has no unacknowledged batch left. */
  stop(): Promise<void> {
    this.isStopping = true;
    return this.deployment.within("acks=all writes succeed", this.running);
  }

  /** Checks that a consumer reads every acknowledged record exactly once and in order. */
  async verify(): Promise<void> {
    const { deployment } = this;
    for (const producer of this.producers) {
      const checking = checkProduced(deployment.createClient(), producer);
      await deployment.within("consumers can read", checking);
    }
  }
}
