/**
 * What members exchange in JoinGroup and SyncGroup: the standard consumer subscription and assignment, which tools
 * can read, with JSON as user data. Tasks are numbered in the order of `Layout.tasks`.
 */
import { describeGroup, type GroupDescription } from "../../../client/admin/groups.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import {
  type ClassicAssignor,
  type MemberAssignment,
  type MemberSubscription,
  PROTOCOL_TYPE,
} from "../../../client/consumer/classic_member.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import { TopologyError } from "../model/errors.ts";
import { type AssignorMember, assignTasks, NO_OWNER } from "./assignor.ts";
import type { Layout, TaskLayout } from "./layout.ts";

const PROTOCOL_PREFIX = "takhin-streams-";

/** A later version may only add fields. Any other change needs a new protocol name. */
const USER_DATA_VERSION = 1;

interface SubscriptionData extends AssignorMember {
  readonly processId: string;
  readonly address: string | null;
  /** Absent in versions that cannot order repartition topics. */
  readonly isOrdering?: boolean;
}

interface AssignmentData {
  readonly isOrdered?: boolean;
  /** The recipient's index in `addresses`. */
  readonly member: number;
  readonly addresses: readonly (string | null)[];
  /** For each task, an index in `addresses` or `NO_OWNER`. */
  readonly owners: readonly number[];
}

export interface Subscription {
  readonly processId: string;
  readonly address: string | null;
  readonly owned: ReadonlySet<string>;
  readonly generation: number;
  readonly positions: ReadonlyMap<string, number>;
  /** Whether the member commits positions that earlier versions would misread (ADR 47). */
  readonly isOrdering: boolean;
}

export interface TaskOwners {
  /** Whether all owners support ordered repartition topics. */
  readonly isOrdered: boolean;
  /** This member's tasks. */
  readonly tasks: ReadonlySet<string>;
  /** The address of each task's owner. A task that is between owners is absent. */
  readonly owners: ReadonlyMap<string, string | null>;
}

function encodeUserData(data: SubscriptionData | AssignmentData): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ version: USER_DATA_VERSION, ...data }));
}

function decodeUserData<T>(bytes: Uint8Array): T {
  return parsePlainJson(new TextDecoder().decode(bytes));
}

export function taskAssignor(layout: Layout): ClassicAssignor {
  const name = PROTOCOL_PREFIX + layout.fingerprint;
  return { name, assign: (members) => assignMembers(layout, members) };
}

export function encodeSubscription(
  { tasks }: Layout,
  subscription: Subscription,
): MemberSubscription {
  const ids = [...tasks.keys()];
  const { owned, positions } = subscription;
  const userData = encodeUserData({
    ...subscription,
    owned: ids.flatMap((id, task) => owned.has(id) ? [task] : []),
    positions: ids.flatMap((id, task) => positions.has(id) ? [[task, positions.get(id)!]] : []),
  });
  return { topics: [...partitionsOf([...tasks.values()]).keys()], userData };
}

function partitionsOf(tasks: readonly TaskLayout[]): Map<string, { partition: number }[]> {
  const all = tasks.flatMap(({ sources, partition }) =>
    sources.map(({ topic }) => ({ topic, partition }))
  );
  return Map.groupBy(all, ({ topic }) => topic);
}

/** The group leader's part: computes and encodes every member's assignment. */
function assignMembers(
  layout: Layout,
  joined: ReadonlyMap<string, MemberSubscription>,
): Map<string, MemberAssignment> {
  const members = Array.from(joined, ([memberId, { userData }]) => {
    return { ...decodeUserData<SubscriptionData>(userData!), memberId };
  }).sort((a, b) => a.processId < b.processId ? -1 : 1);
  const tasks = [...layout.tasks.values()];
  const capable = members.filter(({ isOrdering }) => isOrdering !== undefined);
  const isOrdered = capable.length === members.length ||
    capable.some(({ isOrdering }) => isOrdering);
  const eligible = isOrdered ? capable : members;
  const owners = assignTasks(tasks.map(({ subtopology }) => subtopology.id), eligible)
    .map((owner) => owner === NO_OWNER ? owner : members.indexOf(eligible[owner]));
  const addresses = members.map(({ address }) => address);
  return new Map(members.map(({ memberId }, member) => {
    const assignedPartitions = Array.from(
      partitionsOf(tasks.filter((_, task) => owners[task] === member)),
      ([topic, same]) => ({ topic, partitions: same.map(({ partition }) => partition) }),
    );
    const userData = encodeUserData({ member, addresses, owners, isOrdered });
    return [memberId, { assignedPartitions, userData }];
  }));
}

export function decodeAssignment(layout: Layout, { userData }: MemberAssignment): TaskOwners {
  // The coordinator of a KIP-848 group admits classic members, and computes their assignments itself.
  if (!userData?.length) throw groupInUse(layout.applicationId);
  const { member, addresses, owners, isOrdered = false } = decodeUserData<AssignmentData>(userData);
  const ids = [...layout.tasks.keys()];
  return {
    isOrdered,
    tasks: new Set(ids.filter((_, task) => owners[task] === member)),
    owners: new Map(
      ids.flatMap((id, task) => owners[task] === NO_OWNER ? [] : [[id, addresses[owners[task]]]]),
    ),
  };
}

export function groupInUse(groupId: string): TopologyError {
  return new TopologyError(
    `Group ${groupId} is in use by clients that are not instances of this application. ` +
      "Stop them, or choose another application ID.",
  );
}

/** Returns the group's members. Throws `TopologyError` if they are other consumers. */
export async function activeInstances(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupDescription["members"]> {
  const group = await describeGroup(cluster, groupId).catch((error) => {
    if (codeOf(error) !== ErrorCode.GROUP_ID_NOT_FOUND) throw error;
    return null;
  });
  if (group === null || group.members.length === 0) return [];
  // A group reports no protocol name while it rebalances.
  const isOurs = group.type === "Classic" && group.protocolType === PROTOCOL_TYPE &&
    (!group.assignor || group.assignor.startsWith(PROTOCOL_PREFIX));
  if (!isOurs) throw groupInUse(groupId);
  return group.members;
}
