/**
 * Commits increasing offsets and fetches them back. A fetch must never return less than an
 * acknowledged commit, even after a coordinator failover.
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import type { SimulatedClient } from "./simulated_client.ts";

export class OffsetCommitter {
  private next = 0;
  /** The last offset that a coordinator has acknowledged or returned. */
  private expected = -1;
  /** Commits without a response. They may still take effect after later ones. */
  private readonly indeterminate = new Set<number>();

  constructor(
    private readonly client: SimulatedClient,
    private readonly groupId: string,
    private readonly topicPartition: TopicPartition,
  ) {}

  async run(isDone: () => boolean): Promise<void> {
    const { client, client: { sim } } = this;
    while (!isDone()) {
      if (sim.chance(50)) await this.commit();
      else await this.fetch();
      await client.think();
    }
    while (!await this.fetch()) await client.backOff();
  }

  /** Returns whether the request succeeded. */
  async commit(): Promise<boolean> {
    const { client, client: { sim }, groupId, topicPartition: { topic, partition } } = this;
    const committedOffset = this.next++;
    const node = await client.coordinatorOf(0, groupId);
    const [response] = await client.send(node, OffsetCommit, 8, [{
      groupId,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, committedOffset }] }],
    }]);
    if (response === null) this.indeterminate.add(committedOffset);
    if (this.hasFailed(response?.topics[0].partitions[0].errorCode)) return false;
    sim.count("offset committed");
    sim.log(`${groupId} committed offset ${committedOffset} at node ${node}`);
    this.expected = committedOffset;
    return true;
  }

  /** Returns whether the request succeeded. */
  async fetch(): Promise<boolean> {
    const { client, client: { sim }, groupId, topicPartition: { topic, partition } } = this;
    const { expected } = this;
    const node = await client.coordinatorOf(0, groupId);
    const [response] = await client.send(node, OffsetFetch, 8, [{
      groups: [{ groupId, topics: [{ name: topic, partitionIndexes: [partition] }] }],
      requireStable: true,
    }]);
    const group = response?.groups[0];
    if (this.hasFailed(group && (group.errorCode || group.topics[0].partitions[0].errorCode))) {
      return false;
    }
    const { committedOffset } = group!.topics[0].partitions[0];
    sim.count("offset fetched");
    sim.log(`${groupId} fetched offset ${committedOffset} from node ${node}`);
    const wasDelayed = this.indeterminate.delete(committedOffset);
    if ((committedOffset < expected && !wasDelayed) || committedOffset >= this.next) {
      sim.fail(
        `node ${node} returned offset ${committedOffset} for ${groupId}, expected ${expected}`,
      );
    }
    this.expected = committedOffset;
    return true;
  }

  /** Returns whether the request failed. A non-retriable error also fails the simulation. */
  private hasFailed(code: number | undefined): boolean {
    if (code === ErrorCode.NONE) return false;
    if (code !== undefined && !isRetriable(code)) {
      this.client.sim.fail(`${this.groupId} got unexpected error ${errorName(code)}`);
    }
    this.client.invalidateCoordinators();
    return true;
  }
}
