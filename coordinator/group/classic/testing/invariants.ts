/** Invariants of a classic group, checked after every step of the model. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import type { GroupRecord } from "../../../../protocol/group_records/mod.ts";
import type { JoinGroupResponse } from "../../../../protocol/messages/11_join_group.ts";
import type { SyncGroupResponse } from "../../../../protocol/messages/14_sync_group.ts";
import { ClassicGroup } from "../classic_group.ts";
import { currentGroupRecord } from "../group_record.ts";
import type { GroupModel } from "./group_model.ts";
import { GROUP, text } from "./test_classic_groups.ts";

function lastRecordedGeneration(records: readonly GroupRecord[]): number {
  const last = records.findLast(({ type }) => type === "GroupMetadata");
  return last?.type === "GroupMetadata" ? last.value?.generation ?? 0 : 0;
}

/** The responses that clients have seen, which later states must not contradict. */
export class Observations {
  /** The last generation returned to each member, by member ID. */
  readonly returnedGenerations = new Map<string, number>();
  /** The owner of each token, keyed by token and generation. */
  private readonly owners = new Map<string, string>();
  generation = 0;
  recordedGeneration = 0;
  /** Whether the last append was rejected, in which case memory may be ahead of the log. */
  isAheadOfLog = false;

  joined({ errorCode, memberId, generationId }: JoinGroupResponse): void {
    if (errorCode === ErrorCode.NONE) this.returnedGenerations.set(memberId!, generationId!);
  }

  synced(owner: string, generation: number, { errorCode, assignment }: SyncGroupResponse): void {
    if (errorCode !== ErrorCode.NONE) return;
    for (const token of text(assignment).split(",")) {
      if (token === "") continue;
      const key = `${token} in generation ${generation}`;
      const before = this.owners.get(key) ?? owner;
      assertEquals(owner, before, `no two members own ${key}`);
      this.owners.set(key, owner);
    }
  }

  /** Resets the expectations to the persisted state. */
  coordinatorLost(records: readonly GroupRecord[]): void {
    this.recordedGeneration = lastRecordedGeneration(records);
    this.generation = this.recordedGeneration;
    this.isAheadOfLog = false;
  }

  groupDeleted(): void {
    this.generation = 0;
    this.recordedGeneration = 0;
    this.owners.clear();
  }
}

type Invariant = (model: GroupModel, group: ClassicGroup) => void;

/** Returns the persisted form of a group. The timestamp matters only for an empty group. */
function persisted(group: ClassicGroup) {
  const { currentStateTimestamp, members, ...rest } = currentGroupRecord(group).value!;
  return {
    ...rest,
    state: group.state,
    since: group.isEmpty ? currentStateTimestamp : null,
    members: members.toSorted((a, b) => a.memberId < b.memberId ? -1 : 1),
  };
}

const INVARIANTS: Readonly<Record<string, Invariant>> = {
  "no request gets two responses": ({ requests }) => {
    for (const { responseCount } of requests) assert(responseCount <= 1);
  },
  "generations never decrease": ({ seen, test }, { generation }) => {
    assert(generation >= seen.generation);
    seen.generation = generation;
    const recorded = lastRecordedGeneration(test.runtime.records);
    assert(recorded >= seen.recordedGeneration);
    seen.recordedGeneration = recorded;
  },
  "the replayed state equals the live state": ({ seen, test }, group) => {
    if (seen.isAheadOfLog || test.runtime.isHolding) return;
    if (group.state !== "Stable" && group.state !== "Empty") return;
    const replayed = test.replayed().find(GROUP);
    assert(replayed instanceof ClassicGroup);
    assertEquals(persisted(replayed), persisted(group));
  },
  "a group is Empty if and only if it has no members": (_, group) => {
    // A group in PreparingRebalance may have lost all its members.
    if (group.state !== "PreparingRebalance") assertEquals(group.isEmpty, group.memberCount === 0);
  },
  "the leader is a member": (_, { leaderId, members }) => {
    assertEquals(leaderId === null, members.size === 0);
    assert(leaderId === null || members.has(leaderId));
  },
  "only members have pending requests": (_, { joins, syncs, memberCount, members }) => {
    assert(joins.size <= memberCount && syncs.size <= memberCount);
    const waiting = [...members.keys()];
    assertEquals(waiting.filter((id) => joins.has(id)).length, joins.size);
    assertEquals(waiting.filter((id) => syncs.has(id)).length, syncs.size);
  },
  "syncs are pending only in CompletingRebalance": (_, group) => {
    assert(group.syncs.size === 0 || group.state === "CompletingRebalance");
  },
  "pending members are not members": (_, { pendingMembers, members }) => {
    for (const memberId of pendingMembers) assert(!members.has(memberId));
  },
  "each instance ID maps to one member": (_, group) => {
    for (const { instanceId, memberId } of group.members.values()) {
      if (instanceId !== null) assertEquals(group.staticMember(instanceId)?.memberId, memberId);
    }
  },
  "every member supports the selected protocol": (_, { state, members, protocolName }) => {
    if (state !== "Stable" && state !== "CompletingRebalance") return;
    for (const member of members.values()) member.metadataOf(protocolName);
  },
  "every dynamic member has received the current generation": ({ seen }, group) => {
    if (group.state !== "Stable" && group.state !== "CompletingRebalance") return;
    for (const { memberId, instanceId } of group.members.values()) {
      // A generation can be lost in a coordinator failover and then be reused.
      assert(
        instanceId !== null || (seen.returnedGenerations.get(memberId) ?? -1) >= group.generation,
      );
    }
  },
  "pending joins do not exceed the maximum group size": ({ sizeMax }, { joins }) => {
    assert(joins.size <= sizeMax);
  },
};

export function checkInvariants(model: GroupModel): void {
  const { group } = model;
  if (group === undefined) return;
  for (const [name, check] of Object.entries(INVARIANTS)) {
    try {
      check(model, group);
    } catch (error) {
      throw new Error(`Invariant violated: ${name}`, { cause: error });
    }
  }
}
