/** A replicated topic, and the acknowledged records that no single replica may delete. */
import type { ScriptedCluster } from "../../clusters/scripted_cluster.ts";
import { NODE_IDS } from "../../core/machine.ts";
import { InvariantViolationError } from "../../core/simulation.ts";

export const TOPIC = "t";
export const PARTITION_PATH = `/data/${TOPIC}-0`;

/** Long enough for a follower's fetch, a checkpoint and a retention check. */
export const SETTLE_MS = 300;

export class RetainedTopic {
  readonly values: string[] = [];

  private constructor(
    private readonly cluster: ScriptedCluster,
    readonly replicas: readonly number[],
  ) {}

  static async create(
    cluster: ScriptedCluster,
    configs: Record<string, string> = {},
  ): Promise<RetainedTopic> {
    const topic = new RetainedTopic(cluster, cluster.sim.shuffled(NODE_IDS));
    await cluster.createTopic(TOPIC, topic.replicas, configs);
    await topic.write();
    return topic;
  }

  async write(): Promise<void> {
    const { cluster, values } = this;
    const added = Array.from(
      { length: cluster.sim.between(3, 9) },
      (_, i) => `${values.length + i}`,
    );
    await cluster.produce(TOPIC, added);
    values.push(...added);
    await cluster.sim.sleep(SETTLE_MS);
  }

  /** Lets `suspect` lead, and checks that all replicas have all records. */
  async verify(suspect: number): Promise<void> {
    const { cluster, values } = this;
    await cluster.inSync(TOPIC);
    await cluster.elect(TOPIC, [suspect, ...NODE_IDS.filter((id) => id !== suspect)]);
    await cluster.until(
      "the previous leader has resigned",
      () => cluster.leaderOf(TOPIC) === suspect,
    );
    await this.write();
    for (const id of NODE_IDS) {
      const found = cluster.valuesOn(id, TOPIC);
      if (found.join() === values.join()) continue;
      throw new InvariantViolationError(
        `${values.length} records were acknowledged, but node ${id} has [${found}]`,
      );
    }
  }
}
