/** Reassigns a partition to a subset of the nodes and back to all, while producers write to it. */
import { ErrorCode, isRetriable } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import type { SimulatedClient } from "./simulated_client.ts";

const TIMEOUT_MS = 500;

/** After the network heals, all delayed requests arrive within this time. */
const DRAIN_MS = 1000;
const PREFERRED_ELECTION = 0;

const SUCCESS_CODES: ReadonlySet<number> = new Set([
  ErrorCode.NONE,
  ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
]);

export class Reassigner {
  /** Partitions with a request that got no response. It may still take effect after later ones. */
  private readonly indeterminate = new Set<TopicPartition>();

  constructor(
    private readonly client: SimulatedClient,
    private readonly nodes: readonly number[],
    /** `min.insync.replicas` */
    private readonly replicasMin: number,
  ) {}

  /** Removes replicas until `hold` resolves, and then restores all of them in a random order. */
  async move(topicPartition: TopicPartition, hold: () => Promise<void>): Promise<void> {
    const { client: { sim } } = this;
    sim.count("partition reassigned");
    await this.assign(topicPartition, sim.shuffled(this.nodes).slice(0, this.replicasMin));
    await hold();
    if (sim.chance(50)) await this.assign(topicPartition, null);
    await this.assign(topicPartition, sim.shuffled(this.nodes));
    if (sim.chance(50)) await this.electPreferred(topicPartition);
  }

  /** Undoes reassignments that took effect late. The network must be healed. */
  async restore(): Promise<void> {
    if (this.indeterminate.size === 0) return;
    await this.client.sim.sleep(DRAIN_MS);
    for (const topicPartition of this.indeterminate) {
      await this.assign(topicPartition, null);
      await this.assign(topicPartition, this.nodes);
    }
  }

  /** Retries a reassignment until it is accepted. Null cancels the one in progress. */
  private async assign(topicPartition: TopicPartition, replicas: readonly number[] | null) {
    const { client, client: { sim } } = this;
    const { topic: name, partition } = topicPartition;
    sim.log(`reassigning ${name}-${partition} to ${replicas ?? "its original replicas"}`);
    for (;;) {
      const [response] = await client.send(sim.pick(this.nodes), AlterPartitionReassignments, 1, [{
        timeoutMs: TIMEOUT_MS,
        topics: [{ name, partitions: [{ partitionIndex: partition, replicas }] }],
      }]);
      const result = response?.errorCode ? response : response?.responses[0].partitions[0];
      const code = result?.errorCode ?? null;
      if (code !== null && SUCCESS_CODES.has(code)) return;
      // A reassignment cannot be canceled while none of the original replicas can lead.
      const isTooEarly = replicas === null && code === ErrorCode.INVALID_REPLICA_ASSIGNMENT;
      if (code !== null && !isRetriable(code) && !isTooEarly) {
        return sim.fail(`failed to reassign ${name}-${partition}: ${result!.errorMessage}`);
      }
      if (code === null) this.indeterminate.add(topicPartition);
      await client.backOff();
    }
  }

  /** Ignores the result, because the preferred replica may not be in the ISR. */
  private async electPreferred({ topic, partition }: TopicPartition): Promise<void> {
    const { client, client: { sim } } = this;
    await client.send(sim.pick(this.nodes), ElectLeaders, 2, [{
      electionType: PREFERRED_ELECTION,
      topicPartitions: [{ topic, partitions: [partition] }],
      timeoutMs: TIMEOUT_MS,
    }]);
  }
}
