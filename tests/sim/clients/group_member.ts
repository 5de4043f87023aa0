/** A consumer group member (KIP-848) that consumes its assigned partitions and commits offsets. */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Owner, Ownership } from "./ownership.ts";
import { Consumer } from "./consumer.ts";
import type { SimulatedClient } from "./simulated_client.ts";

const GROUP_ID = "members";
const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;

/** Longer than any fault can delay a member. */
const REBALANCE_TIMEOUT_MS = 60_000;

/** The member was removed or its epoch is stale. The next heartbeat resolves which. */
const STALE_MEMBER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.STALE_MEMBER_EPOCH,
]);

export class GroupMember implements Owner {
  lastHeartbeatMs = 0;
  private joinCount = 0;
  private epoch = JOIN_EPOCH;
  private topicId = "";
  /** The owned partitions. The consumer is null until the committed offset has been fetched. */
  private readonly owned = new Map<number, Consumer | null>();

  constructor(
    private readonly client: SimulatedClient,
    private readonly ownership: Ownership,
    private readonly label: string,
    private readonly topic: string,
  ) {}

  /**
   * The member ID. It changes on every join, so that delayed requests cannot affect the new member.
   */
  get name(): string {
    return `${this.label}-${this.joinCount}`;
  }

  async run(isDone: () => boolean): Promise<void> {
    const { client, client: { sim } } = this;
    while (!isDone()) {
      if (await this.heartbeat(this.epoch)) {
        for (const partition of [...this.owned.keys()]) await this.consume(partition);
        if (sim.chance(3)) await this.leave();
        await client.think();
      } else await client.backOff();
    }
  }

  private async leave(): Promise<void> {
    this.releaseAll();
    await this.heartbeat(LEAVE_EPOCH);
    this.rejoin();
  }

  private rejoin(): void {
    this.releaseAll();
    this.epoch = JOIN_EPOCH;
    this.joinCount++;
  }

  private releaseAll(): void {
    for (const partition of this.owned.keys()) this.ownership.release(partition, this);
    this.owned.clear();
  }

  private coordinator(): Promise<number> {
    return this.client.coordinatorOf(0, GROUP_ID);
  }

  /** Returns whether the request succeeded. A non-retriable error fails the simulation. */
  private checkResult(api: string, code: number | undefined): boolean {
    const { client, client: { sim } } = this;
    if (code === ErrorCode.NONE) return true;
    client.invalidateCoordinators();
    if (code !== undefined && !isRetriable(code) && !STALE_MEMBER_ERRORS.has(code)) {
      sim.fail(`${this.name} got unexpected error ${errorName(code)} from ${api}`);
    }
    return false;
  }

  private async heartbeat(memberEpoch: number): Promise<boolean> {
    const { client, client: { sim }, owned, topicId } = this;
    const node = await this.coordinator();
    const sentMs = sim.nowMs;
    const [response] = await client.send(node, ConsumerGroupHeartbeat, 1, [{
      groupId: GROUP_ID,
      memberId: this.name,
      memberEpoch,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      subscribedTopicNames: [this.topic],
      topicPartitions: owned.size > 0 ? [{ topicId, partitions: [...owned.keys()] }] : [],
    }]);
    const code = response?.errorCode;
    if (code !== undefined && STALE_MEMBER_ERRORS.has(code)) {
      sim.count("member fenced");
      this.rejoin();
    }
    if (!this.checkResult("ConsumerGroupHeartbeat", code)) return false;
    if (memberEpoch === LEAVE_EPOCH) return true;
    this.epoch = response!.memberEpoch;
    this.lastHeartbeatMs = sentMs;
    const assignment = response!.assignment?.topicPartitions;
    if (assignment !== undefined) await this.reconcile(assignment);
    return true;
  }

  private async reconcile(
    assignment: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
  ): Promise<void> {
    const { ownership, owned } = this;
    const assigned = new Set(assignment.flatMap(({ partitions }) => partitions));
    for (const [partition, consumer] of owned) {
      if (assigned.has(partition)) continue;
      if (consumer !== null) await this.commit(partition, consumer.position);
      owned.delete(partition);
      ownership.release(partition, this);
    }
    this.topicId = assignment[0]?.topicId ?? this.topicId;
    for (const partition of assigned) {
      if (owned.has(partition)) continue;
      this.client.sim.count("partition assigned to a member");
      ownership.acquire(partition, this);
      owned.set(partition, null);
    }
  }

  private async consume(partition: number): Promise<void> {
    const consumer = this.owned.get(partition) ?? await this.createConsumer(partition);
    if (consumer !== null && await consumer.read()) await this.commit(partition, consumer.position);
  }

  /** Resumes from the offset that the previous owner committed. */
  private async createConsumer(partition: number): Promise<Consumer | null> {
    const { client, ownership, topic, epoch: memberEpoch } = this;
    const floor = ownership.committedOffset(partition);
    const [response] = await client.send(await this.coordinator(), OffsetFetch, 9, [{
      groups: [{
        groupId: GROUP_ID,
        memberId: this.name,
        memberEpoch,
        topics: [{ name: topic, partitionIndexes: [partition] }],
      }],
      requireStable: true,
    }]);
    const group = response?.groups[0];
    const code = group && (group.errorCode || group.topics[0].partitions[0].errorCode);
    if (!this.checkResult("OffsetFetch", code)) return null;
    const { committedOffset } = group!.topics[0].partitions[0];
    ownership.check(partition, committedOffset, floor);
    const consumer = new Consumer(client, { topic, partition }, true);
    consumer.position = Math.max(0, committedOffset);
    this.owned.set(partition, consumer);
    return consumer;
  }

  private async commit(partition: number, committedOffset: number): Promise<void> {
    const { client, ownership, topic: name, epoch } = this;
    const [response] = await client.send(await this.coordinator(), OffsetCommit, 9, [{
      groupId: GROUP_ID,
      generationIdOrMemberEpoch: epoch,
      memberId: this.name,
      topics: [{ name, partitions: [{ partitionIndex: partition, committedOffset }] }],
    }]);
    const code = response?.topics[0].partitions[0].errorCode;
    if (this.checkResult("OffsetCommit", code)) ownership.recordCommit(partition, committedOffset);
    else if (code === undefined) ownership.recordIndeterminateCommit(partition, committedOffset);
  }
}
