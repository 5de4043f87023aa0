/** Idempotent acks=all producers, and the check that their acknowledged records were not lost. */
import { BrokenPromiseError } from "../../core/simulation.ts";
import { Producer } from "../../clients/producer.ts";
import { Reader } from "../../clients/consumer.ts";
import type { Place } from "../../clients/simulated_client.ts";
import type { Deployment } from "../../clusters/deployment.ts";

export const TOPIC = "a";
export const PARTITIONS: readonly Place[] = [0, 1].map((partition) => ({
  topic: TOPIC,
  partition,
}));

export class Workload {
  private readonly producers: readonly Producer[];
  private readonly running: Promise<unknown>;
  private isStopping = false;

  /** Starts one producer per partition. `name` prefixes their records and must be unique in the history. */
  constructor(private readonly deployment: Deployment, name: string) {
    this.producers = PARTITIONS.map((place) =>
      new Producer(deployment.newClient(), `${name}${place.partition}`, place)
    );
    this.running = Promise.all(this.producers.map((producer) => {
      const isOver = () => this.isStopping && producer.acknowledged.length > 0;
      return deployment.world.watch(producer.run(isOver));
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
    for (const { name, place, acknowledged } of this.producers) {
      const reader = new Reader(deployment.newClient(), place, false);
      const reading = reader.whereItEnds().then((end) => reader.readUntil(end));
      await deployment.within("consumers can read", reading);
      const read = reader.records.map(({ value }) => value)
        .filter((value) => value?.startsWith(`${name}/`));
      if (read.join() === acknowledged.join()) continue;
      throw new BrokenPromiseError(
        `${place.topic}-${place.partition}: the ${acknowledged.length} acknowledged records of ` +
          `producer ${name} differ from the ${read.length} that a consumer reads`,
      );
    }
  }
}
