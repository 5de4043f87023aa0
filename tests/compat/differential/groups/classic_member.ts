/** A classic group member in a scenario. It tracks its member id and generation. */
import { JoinGroup, type JoinGroupRequest } from "../../../../protocol/messages/11_join_group.ts";
import { Heartbeat, type HeartbeatRequest } from "../../../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../../../protocol/messages/13_leave_group.ts";
import { SyncGroup, type SyncGroupRequest } from "../../../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../../../protocol/messages/15_describe_groups.ts";
import type { ScenarioClient, SendOptions } from "../scenario.ts";
import { subscription } from "./requests.ts";

type Fields<T> = Partial<Omit<T, "unknownTaggedFields">>;
type JoinFields = Fields<JoinGroupRequest>;

/** Long enough not to expire in scenarios that do not test expiration. */
const SESSION_MS = 30_000;

const MEMBER_ID_REQUIRED_VERSION = 4;
const PROTOCOL_VERSION = 5;

export const SOME_METADATA = subscription(["some-topic"], { version: 0 });

/** Returns protocols with the given names and the same metadata. */
export function protocols(names: readonly string[], metadata = SOME_METADATA) {
  return names.map((name) => ({ name, metadata }));
}

/** Builds a new member's JoinGroup request. `rest` overrides its fields. */
export function joinRequest(groupId: string, rest: JoinFields = {}) {
  const { groupInstanceId = null, ...others } = rest;
  return {
    groupId,
    sessionTimeoutMs: SESSION_MS,
    rebalanceTimeoutMs: SESSION_MS,
    memberId: "",
    protocolType: "consumer",
    protocols: protocols(["range"]),
    ...(groupInstanceId === null ? {} : { groupInstanceId }),
    ...others,
  };
}

/** Builds a LeaveGroup request for one member. */
export function leaveRequest(version: number, groupId: string, memberId: string) {
  return version < 3 ? { groupId, memberId } : { groupId, members: [{ memberId }] };
}

export class ClassicMember {
  memberId = "";
  generationId = -1;
  /** True once a JoinGroup request was sent, whatever the response was. */
  private hasJoined = false;

  constructor(
    readonly client: ScenarioClient,
    /** The name of the connection, which is also the client id. */
    readonly name: string,
    readonly groupId: string,
    readonly defaults: JoinFields = {},
  ) {}

  /** Joins the group. In versions that require a member id, the first join takes two requests. */
  async join(label: string, rest: JoinFields & SendOptions = {}): Promise<void> {
    const { version = this.client.version(JoinGroup), as = this.name, timeoutMs, ...fields } = rest;
    const defaults = { ...this.defaults, ...fields };
    const options = { version, as, timeoutMs };
    const isKnown = this.hasJoined || this.memberId !== "" ||
      typeof defaults.groupInstanceId === "string";
    this.hasJoined = true;
    if (version >= MEMBER_ID_REQUIRED_VERSION && !isKnown) {
      const response = await this.client.send(
        `${label}, without an id`,
        JoinGroup,
        joinRequest(this.groupId, defaults),
        options,
      );
      this.memberId = response.memberId;
    }
    const body = joinRequest(this.groupId, { memberId: this.memberId, ...defaults });
    const response = await this.client.send(label, JoinGroup, body, options);
    if (response.errorCode !== 0) return;
    this.memberId = response.memberId;
    this.generationId = response.generationId;
  }

  /** Sends SyncGroup. The leader passes `assignments`, keyed by member id. */
  async sync(
    label: string,
    assignments: Readonly<Record<string, Uint8Array>> = {},
    rest: Fields<SyncGroupRequest> & SendOptions = {},
  ): Promise<Uint8Array> {
    const { version = this.client.version(SyncGroup), as = this.name, ...fields } = rest;
    const { defaults: { groupInstanceId = null, protocolType = "consumer", protocols } } = this;
    const body = {
      groupId: this.groupId,
      generationId: this.generationId,
      memberId: this.memberId,
      ...(groupInstanceId === null ? {} : { groupInstanceId }),
      ...(version < PROTOCOL_VERSION
        ? {}
        : { protocolType, protocolName: protocols?.[0]?.name ?? "range" }),
      assignments: Object.entries(assignments).map(([memberId, assignment]) => ({
        memberId,
        assignment,
      })),
      ...fields,
    };
    return (await this.client.send(label, SyncGroup, body, { version, as })).assignment;
  }

  async heartbeat(label: string, rest: Fields<HeartbeatRequest> & SendOptions = {}): Promise<void> {
    const { version, as = this.name, ...fields } = rest;
    const { defaults: { groupInstanceId = null } } = this;
    await this.client.send(label, Heartbeat, {
      groupId: this.groupId,
      generationId: this.generationId,
      memberId: this.memberId,
      ...(groupInstanceId === null ? {} : { groupInstanceId }),
      ...fields,
    }, { version, as });
  }

  async leave(label: string): Promise<void> {
    const version = this.client.version(LeaveGroup);
    const body = leaveRequest(version, this.groupId, this.memberId);
    await this.client.send(label, LeaveGroup, body, { as: this.name });
  }
}

/**
 * Returns a distinct two-byte assignment for each member, so that responses show which one it
 * received.
 */
export function someAssignments(...members: readonly ClassicMember[]): Record<string, Uint8Array> {
  return Object.fromEntries(members.map(({ memberId }, i) => [memberId, new Uint8Array([i, 7])]));
}

/**
 * Describes a group once it has the given state and member count. Members waiting in JoinGroup
 * count; pending members that only have an id do not.
 */
export async function untilState(
  client: ScenarioClient,
  groupId: string,
  state: string,
  memberCount: number,
): Promise<void> {
  await client.until(
    `in ${state} with ${memberCount}`,
    DescribeGroups,
    { groups: [groupId] },
    ({ groups: [group] }) => group?.groupState === state && group.members.length === memberCount,
  );
}

/** Joins and syncs a single member, which leaves its group stable. */
export async function joinAndSyncAlone(
  client: ScenarioClient,
  name: string,
  groupId: string,
  defaults: JoinFields = {},
): Promise<ClassicMember> {
  const member = new ClassicMember(client, name, groupId, defaults);
  await member.join(`${name} joins alone`);
  await member.sync(`${name} syncs alone`, someAssignments(member));
  return member;
}

/**
 * Runs a full rebalance: new members join, then existing followers, then the leader. The group is
 * stable afterward.
 */
export async function rebalance(
  label: string,
  leader: ClassicMember,
  { existing = [], newMembers = [] }: {
    existing?: readonly ClassicMember[];
    newMembers?: readonly ClassicMember[];
  },
): Promise<void> {
  const { client, groupId } = leader;
  const joins: Promise<void>[] = [];
  for (const [i, member] of newMembers.entries()) {
    joins.push(member.join(`${label}: ${member.name} joins`));
    await untilState(client, groupId, "PreparingRebalance", existing.length + i + 2);
  }
  for (const member of [...existing, leader]) {
    joins.push(member.join(`${label}: ${member.name} rejoins`));
  }
  await Promise.all(joins);
  const followers = [...existing, ...newMembers];
  const syncs = followers.map((member) => member.sync(`${label}: ${member.name} syncs`));
  syncs.push(leader.sync(`${label}: leader syncs`, someAssignments(leader, ...followers)));
  await Promise.all(syncs);
}
