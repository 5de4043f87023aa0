/** A consumer group member (KIP-848) in a scenario. It tracks its epoch and assignment. */
import {
  ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatRequest,
} from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ConsumerGroupDescribe } from "../../../../protocol/messages/69_consumer_group_describe.ts";
import { sleep } from "../../../support/sleep.ts";
import type { ScenarioClient, SendOptions } from "../scenario.ts";
import { TOPIC_A } from "./setup.ts";

type Fields = Partial<Omit<ConsumerGroupHeartbeatRequest, "unknownTaggedFields">>;
type Assignment = NonNullable<ConsumerGroupHeartbeatRequest["topicPartitions"]>;

/** Maximum number of heartbeat rounds for a group to converge. */
const ROUNDS_MAX = 40;

const ATTEMPTS_MAX = 300;
const POLL_INTERVAL_MS = 10;

/** Time allowed for revoking partitions. It is longer than any scenario. */
const REBALANCE_MS = 60_000;

/** Builds a new member's heartbeat. `rest` overrides its fields. */
export function firstHeartbeat(groupId: string, memberId: string, rest: Fields = {}) {
  return {
    groupId,
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: REBALANCE_MS,
    subscribedTopicNames: [TOPIC_A],
    topicPartitions: [],
    ...rest,
  };
}

export class ConsumerMember {
  memberEpoch = 0;
  assigned: Assignment = [];

  constructor(
    readonly client: ScenarioClient,
    /** The name of the connection, which is also the client id and the default member id. */
    readonly name: string,
    readonly groupId: string,
    readonly defaults: Fields = {},
    public memberId: string = name,
  ) {}

  /** Joins or rejoins the group. */
  join(label: string, rest: Fields & SendOptions = {}): Promise<void> {
    return this.send(label, firstHeartbeat(this.groupId, this.memberId, this.defaults), rest);
  }

  /** Sends a heartbeat with only the required fields. */
  heartbeat(label: string, rest: Fields & SendOptions = {}): Promise<void> {
    return this.send(label, this.short(), rest);
  }

  /** Sends a heartbeat that reports the current assignment as owned. */
  acknowledge(label: string, rest: Fields & SendOptions = {}): Promise<void> {
    return this.send(label, { ...this.short(), topicPartitions: this.assigned }, rest);
  }

  /** Sends a heartbeat with all fields, so that the response includes the assignment. */
  full(label: string, rest: Fields & SendOptions = {}): Promise<void> {
    const { memberEpoch, assigned: topicPartitions } = this;
    const body = firstHeartbeat(this.groupId, this.memberId, this.defaults);
    return this.send(label, { ...body, memberEpoch, topicPartitions }, rest);
  }

  leave(label: string, memberEpoch = -1): Promise<void> {
    return this.heartbeat(label, { memberEpoch });
  }

  private short(): Fields {
    const { groupId, memberId, memberEpoch, defaults: { instanceId = null } } = this;
    return { groupId, memberId, memberEpoch, instanceId };
  }

  private async send(label: string, body: Fields, rest: Fields & SendOptions): Promise<void> {
    const { as = this.name, version, countsOnly, ...fields } = rest;
    const options = { as, version, countsOnly };
    const request = { ...body, ...fields };
    const response = await this.client.send(label, ConsumerGroupHeartbeat, request, options);
    if (request.memberId === this.memberId) this.update(response);
  }

  private update(response: {
    errorCode: number;
    memberId: string | null;
    memberEpoch: number;
    assignment: { topicPartitions: Assignment } | null;
  }): void {
    if (response.errorCode !== 0) return;
    this.memberId = response.memberId ?? this.memberId;
    this.memberEpoch = response.memberEpoch;
    if (response.assignment !== null) this.assigned = response.assignment.topicPartitions;
  }

  /**
   * Sends a heartbeat without saving the response. Returns true if the epoch or assignment changed.
   */
  async poll(): Promise<boolean> {
    const before = JSON.stringify([this.memberEpoch, this.assigned]);
    this.update(
      await this.client.sendUnsaved(
        ConsumerGroupHeartbeat,
        { ...this.short(), topicPartitions: this.assigned },
        { as: this.name },
      ),
    );
    return before !== JSON.stringify([this.memberEpoch, this.assigned]);
  }
}

/** Sends rounds of heartbeats until no member's epoch or assignment changes. */
export async function heartbeatUntilStable(members: readonly ConsumerMember[]): Promise<void> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    let changed = false;
    for (const member of members) changed = await member.poll() || changed;
    if (!changed) return;
  }
}

/**
 * Sends heartbeats until the member has `wanted` partitions or the attempts run out. The
 * coordinator resolves regular expressions asynchronously.
 */
export async function untilAssigned(member: ConsumerMember, expected: number): Promise<void> {
  const count = () => member.assigned.reduce((sum, { partitions }) => sum + partitions.length, 0);
  for (let attempt = 0; count() !== expected && attempt < ATTEMPTS_MAX; attempt++) {
    await member.poll();
    await sleep(POLL_INTERVAL_MS);
  }
}

export function describe(
  client: ScenarioClient,
  label: string,
  groupId: string,
  options: SendOptions = {},
): Promise<unknown> {
  return client.send(label, ConsumerGroupDescribe, { groupIds: [groupId] }, options);
}
