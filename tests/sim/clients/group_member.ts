/** A member of a consumer group (KIP-848), which reads what it is given and commits how far it is. */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Owner, Ownership } from "./ownership.ts";
import { Reader } from "./consumer.ts";
import type { RoamingClient } from "./simulated_client.ts";

const GROUP_ID = "members";
const JOINING = 0;
const LEAVING = -1;

/** Longer than any run holds a member up. */
const REBALANCE_TIMEOUT_MS = 60_000;

/** The member is none any more, or its epoch is another one: the next heartbeat tells. */
const OUTDATED: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.STALE_MEMBER_EPOCH,
]);

export class GroupMember implements Owner {
  heardMs = 0;
  private lives = 0;
  private epoch = JOINING;
  private topicId = "";
  /** What it owns; null as long as it does not know where to go on. */
  private readonly owned = new Map<number, Reader | null>();

  constructor(
    private readonly client: RoamingClient,
    private readonly ownership: Ownership,
    private readonly label: string,
    private readonly topic: string,
  ) {}

  /** Another one each time it joins, so that nothing late is taken for what it says. */
  get name(): string {
    return `${this.label}-${this.lives}`;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { client, client: { world } } = this;
    while (!isOver()) {
      if (await this.beat(this.epoch)) {
        for (const partition of [...this.owned.keys()]) await this.workOn(partition);
        if (world.chance(3)) await this.leave();
        await client.rest();
      } else await client.pause();
    }
  }

  private async leave(): Promise<void> {
    this.loseAll();
    await this.beat(LEAVING);
    this.rejoin();
  }

  private rejoin(): void {
    this.loseAll();
    this.epoch = JOINING;
    this.lives++;
  }

  private loseAll(): void {
    for (const partition of this.owned.keys()) this.ownership.release(partition, this);
    this.owned.clear();
  }

  private coordinator(): Promise<number> {
    return this.client.coordinatorOf(0, GROUP_ID);
  }

  /** Whether the answer is one. */
  private isAnswered(what: string, code: number | undefined): boolean {
    const { client, client: { world } } = this;
    if (code === ErrorCode.NONE) return true;
    client.forgetCoordinators();
    if (code !== undefined && !isRetriable(code) && !OUTDATED.has(code)) {
      world.fail(`${this.name} is told ${errorName(code)} by ${what}`);
    }
    return false;
  }

  private async beat(memberEpoch: number): Promise<boolean> {
    const { client, client: { world }, owned, topicId } = this;
    const node = await this.coordinator();
    const sentMs = world.nowMs;
    const [answer] = await client.ask(node, ConsumerGroupHeartbeat, 1, [{
      groupId: GROUP_ID,
      memberId: this.name,
      memberEpoch,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      subscribedTopicNames: [this.topic],
      topicPartitions: owned.size > 0 ? [{ topicId, partitions: [...owned.keys()] }] : [],
    }]);
    const code = answer?.errorCode;
    if (code !== undefined && OUTDATED.has(code)) {
      world.count("member fenced");
      this.rejoin();
    }
    if (!this.isAnswered("ConsumerGroupHeartbeat", code)) return false;
    if (memberEpoch === LEAVING) return true;
    this.epoch = answer!.memberEpoch;
    this.heardMs = sentMs;
    const given = answer!.assignment?.topicPartitions;
    if (given !== undefined) await this.follow(given);
    return true;
  }

  private async follow(
    given: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
  ): Promise<void> {
    const { ownership, owned } = this;
    const wanted = new Set(given.flatMap(({ partitions }) => partitions));
    for (const [partition, reader] of owned) {
      if (wanted.has(partition)) continue;
      if (reader !== null) await this.commit(partition, reader.position);
      owned.delete(partition);
      ownership.release(partition, this);
    }
    this.topicId = given[0]?.topicId ?? this.topicId;
    for (const partition of wanted) {
      if (owned.has(partition)) continue;
      this.client.world.count("partition given to a member");
      ownership.take(partition, this);
      owned.set(partition, null);
    }
  }

  private async workOn(partition: number): Promise<void> {
    const reader = this.owned.get(partition) ?? await this.begin(partition);
    if (reader !== null && await reader.read()) await this.commit(partition, reader.position);
  }

  /** Goes on where the last owner was. */
  private async begin(partition: number): Promise<Reader | null> {
    const { client, ownership, topic, epoch: memberEpoch } = this;
    const floor = ownership.floorOf(partition);
    const [answer] = await client.ask(await this.coordinator(), OffsetFetch, 9, [{
      groups: [{
        groupId: GROUP_ID,
        memberId: this.name,
        memberEpoch,
        topics: [{ name: topic, partitionIndexes: [partition] }],
      }],
      requireStable: true,
    }]);
    const found = answer?.groups[0];
    const code = found && (found.errorCode || found.topics[0].partitions[0].errorCode);
    if (!this.isAnswered("OffsetFetch", code)) return null;
    const { committedOffset } = found!.topics[0].partitions[0];
    ownership.check(partition, committedOffset, floor);
    const reader = new Reader(client, { topic, partition }, true);
    reader.position = Math.max(0, committedOffset);
    this.owned.set(partition, reader);
    return reader;
  }

  private async commit(partition: number, committedOffset: number): Promise<void> {
    const { client, ownership, topic: name, epoch } = this;
    const [answer] = await client.ask(await this.coordinator(), OffsetCommit, 9, [{
      groupId: GROUP_ID,
      generationIdOrMemberEpoch: epoch,
      memberId: this.name,
      topics: [{ name, partitions: [{ partitionIndex: partition, committedOffset }] }],
    }]);
    const code = answer?.topics[0].partitions[0].errorCode;
    if (this.isAnswered("OffsetCommit", code)) ownership.noteCommitted(partition, committedOffset);
    else if (code === undefined) ownership.noteUnanswered(partition, committedOffset);
  }
}
