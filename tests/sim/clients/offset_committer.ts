/**
 * Commits offsets that only grow, and asks for them: what was acknowledged once is never older again, whichever
 * node coordinates the group.
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import type { Place, RoamingClient } from "./simulated_client.ts";

export class OffsetKeeper {
  private next = 0;
  /** The largest offset that somebody was told of. */
  private known = -1;
  /** Commits that were given up: they may still arrive, after later ones. */
  private readonly unanswered = new Set<number>();

  constructor(
    private readonly client: RoamingClient,
    private readonly groupId: string,
    private readonly place: Place,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    const { client, client: { world } } = this;
    while (!isOver()) {
      if (world.chance(50)) await this.commit();
      else await this.fetch();
      await client.rest();
    }
    while (!await this.fetch()) await client.pause();
  }

  private async commit(): Promise<void> {
    const { client, client: { world }, groupId, place: { topic, partition } } = this;
    const committedOffset = this.next++;
    const node = await client.coordinatorOf(0, groupId);
    const [answer] = await client.ask(node, OffsetCommit, 8, [{
      groupId,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, committedOffset }] }],
    }]);
    if (answer === null) this.unanswered.add(committedOffset);
    if (this.isRefused(answer?.topics[0].partitions[0].errorCode)) return;
    world.count("offset committed");
    world.tell(`${groupId} commits ${committedOffset} at ${node}`);
    this.known = committedOffset;
  }

  /** Returns whether there was an answer. */
  private async fetch(): Promise<boolean> {
    const { client, client: { world }, groupId, place: { topic, partition } } = this;
    const { known } = this;
    const node = await client.coordinatorOf(0, groupId);
    const [answer] = await client.ask(node, OffsetFetch, 8, [{
      groups: [{ groupId, topics: [{ name: topic, partitionIndexes: [partition] }] }],
      requireStable: true,
    }]);
    const found = answer?.groups[0];
    if (this.isRefused(found && (found.errorCode || found.topics[0].partitions[0].errorCode))) {
      return false;
    }
    const { committedOffset } = found!.topics[0].partitions[0];
    world.count("offset fetched");
    world.tell(`${groupId} is at ${committedOffset}, says ${node}`);
    const isLate = this.unanswered.delete(committedOffset);
    if ((committedOffset < known && !isLate) || committedOffset >= this.next) {
      world.fail(`node ${node} says that ${groupId} is at ${committedOffset}, after ${known}`);
    }
    this.known = committedOffset;
    return true;
  }

  /** Whether there is no answer, or one that says "later". */
  private isRefused(code: number | undefined): boolean {
    if (code === ErrorCode.NONE) return false;
    if (code !== undefined && !isRetriable(code)) {
      this.client.world.fail(`${this.groupId} is told ${errorName(code)}`);
    }
    this.client.forgetCoordinators();
    return true;
  }
}
