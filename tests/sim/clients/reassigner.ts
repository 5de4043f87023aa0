/** Partitions that are moved between nodes while they are written to: to some of them, and back to all. */
import { ErrorCode, isRetriable } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { Place, RoamingClient } from "./simulated_client.ts";

const TIMEOUT_MS = 500;

/** Once all links work, what was on its way has arrived after this time, in milliseconds. */
const LATE_MS = 1000;
const PREFERRED = 0;

const DONE: ReadonlySet<number> = new Set([
  ErrorCode.NONE,
  ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
]);

export class Moves {
  /** What was asked for these and not answered may still come to pass, after what was asked later. */
  private readonly unanswered = new Set<Place>();

  constructor(
    private readonly client: RoamingClient,
    private readonly nodes: readonly number[],
    /** Copies that acks=all needs. */
    private readonly replicasMin: number,
  ) {}

  /** A partition loses replicas for as long as `rest` takes, and then gets all back in another order. */
  async move(place: Place, rest: () => Promise<void>): Promise<void> {
    const { client: { world } } = this;
    world.count("replicas moved");
    await this.assign(place, world.shuffled(this.nodes).slice(0, this.replicasMin));
    await rest();
    // As in Kafka, what was to be removed still is if that is not taken back.
    await this.assign(place, null);
    await this.assign(place, world.shuffled(this.nodes));
    if (world.chance(50)) await this.electPreferred(place);
  }

  /** To be called once all links work: has all replicas be where they were. */
  async restore(): Promise<void> {
    if (this.unanswered.size === 0) return;
    await this.client.world.pause(LATE_MS);
    for (const place of this.unanswered) {
      await this.assign(place, null);
      await this.assign(place, this.nodes);
    }
  }

  /** Asks until it is so that the replicas shall be on these nodes; null cancels what is under way. */
  private async assign(place: Place, replicas: readonly number[] | null) {
    const { client, client: { world } } = this;
    const { topic: name, partition } = place;
    world.tell(`${name}-${partition} shall be on ${replicas ?? "the nodes that it was on"}`);
    for (;;) {
      const [answer] = await client.ask(world.pick(this.nodes), AlterPartitionReassignments, 1, [{
        timeoutMs: TIMEOUT_MS,
        topics: [{ name, partitions: [{ partitionIndex: partition, replicas }] }],
      }]);
      const found = answer?.errorCode ? answer : answer?.responses[0].partitions[0];
      const code = found?.errorCode ?? null;
      if (code !== null && DONE.has(code)) return;
      // A move is not taken back while none of the replicas that would stay can lead.
      const isTooEarly = replicas === null && code === ErrorCode.INVALID_REPLICA_ASSIGNMENT;
      if (code !== null && !isRetriable(code) && !isTooEarly) {
        return world.fail(`${name}-${partition} cannot be moved: ${found!.errorMessage}`);
      }
      if (code === null) this.unanswered.add(place);
      await client.pause();
    }
  }

  /** Whether that is possible depends on who is in sync. */
  private async electPreferred({ topic, partition }: Place): Promise<void> {
    const { client, client: { world } } = this;
    await client.ask(world.pick(this.nodes), ElectLeaders, 2, [{
      electionType: PREFERRED,
      topicPartitions: [{ topic, partitions: [partition] }],
      timeoutMs: TIMEOUT_MS,
    }]);
  }
}
