/** One group, as its page shows it: where it is in each partition, and why it stands still. */
import type { TopicImage } from "../../../host.ts";
import {
  type CommittedOffset,
  committedOffsets,
  comparePartitions,
  partitionName,
} from "../../../../client/admin/group_offsets.ts";
import {
  type Assignment,
  describeGroup,
  type GroupDescription,
} from "../../../../client/admin/groups.ts";
import { LATEST } from "../../../../client/consumer/reader.ts";
import type { TopicPartition } from "../../../../client/consumer/fetch.ts";
import type { Notice } from "../../api/common.ts";
import type { GroupDetails, GroupPartition } from "../../api/groups.ts";
import type { By } from "../caller_context.ts";
import { type ClusterState, stateOf } from "../cluster_state.ts";
import type { CommittedTopic } from "./group_offsets.ts";
import { fromCoordinator } from "./group_reads.ts";
import { rowsFrom } from "./group_rows.ts";
import { lagAt, secondsSince, waitingAt } from "./lag.ts";
import { producersOf } from "../topics/producers.ts";
import {
  type Offsets,
  offsetsAt,
  type TopicOffsets,
  topicOffsets,
} from "../topics/topic_offsets.ts";

const READ_COMMITTED = 1;

/** Consumers take so much of a partition at once, unless told (`max.partition.fetch.bytes`). */
const FETCHED_BYTES = 1024 * 1024;

function listOf(assignment: Assignment | null) {
  return assignment === null
    ? null
    : Array.from(assignment, ([topic, partitions]) => ({ topic, partitions: [...partitions] }));
}

/** Who has which partition, by its name. */
function ownersOf({ members }: GroupDescription): Map<string, string> {
  return new Map(
    members.flatMap(({ memberId, assignment }) =>
      Array.from(
        assignment ?? [],
        ([topic, partitions]) =>
          partitions.map((each): [string, string] => [partitionName(topic, each), memberId]),
      )
        .flat()
    ),
  );
}

/** Why readers of committed records get nothing more of a partition. */
async function openTransaction(
  by: By,
  topic: TopicImage,
  partition: number,
): Promise<Notice[]> {
  const open = (await producersOf(by, topic)).producers
    .filter((each) => each.partition === partition && each.transactionStart !== null)
    .sort((a, b) => Number(a.transactionStart) - Number(b.transactionStart))[0];
  if (open === undefined) return [];
  const { transactionalId, producerId, lastTimestamp } = open;
  const whose = transactionalId ?? `producer ${producerId}`;
  const seconds = lastTimestamp === null
    ? 0
    : Math.max(0, Math.round((by.surface.clock.now() - lastTimestamp) / 1000));
  return [{
    code: "openTransaction",
    message: `An open transaction of "${whose}" holds back what comes after it. ` +
      `Its producer wrote last ${seconds} s ago.`,
    remedy: "It ends with the producer or its time-out; DELETE /transactions/{id} ends it now.",
    values: { whose, seconds },
  }];
}

interface Place {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly committed: number;
  readonly offsets: TopicOffsets;
  readonly stable: Offsets;
}

async function hindrances(
  by: By,
  state: ClusterState,
  { topic, partition, committed, offsets, stable }: Place,
  { hasMembers, hasOwner }: { readonly hasMembers: boolean; readonly hasOwner: boolean },
): Promise<Notice[]> {
  const position = waitingAt(topic, offsets, partition, committed);
  if (position === null) return [];
  const problems: Notice[] = [];
  if (hasMembers && !hasOwner) {
    problems.push({
      code: "noMember",
      message: "No member of the group reads this partition.",
      remedy: "See whether the members subscribe to this topic.",
      values: {},
    });
  }
  const stableEnd = stable[partition];
  if (stableEnd !== null && committed >= stableEnd && stableEnd < offsets.ends[partition]!) {
    problems.push(...await openTransaction(by, topic, partition));
  }
  const bytes = state.times.bytesAt(position);
  if (bytes !== null && bytes > FETCHED_BYTES) {
    problems.push({
      code: "largeBatch",
      message: `The next records come in one piece of ${bytes} bytes.`,
      remedy: "Give the consumers memory for that; it is more than they take at once by default.",
      values: { bytes },
    });
  }
  return problems;
}

function groupProblems({ state, members }: GroupDescription, lag: number | null): Notice[] {
  if (members.length > 0 || lag === null || lag === 0) return [];
  return [{
    code: "noMembers",
    message: "The group has no members, so that nobody consumes what waits for it.",
    remedy: "Start its consumers, or delete the group if it is not needed any more.",
    values: { state },
  }];
}

/** What a group has committed, as lists have it. */
function byTopic(groupId: string, committed: readonly CommittedOffset[]): CommittedTopic[] {
  return Array.from(Map.groupBy(committed, ({ topic }) => topic), ([topic, own]) => ({
    groupId,
    topic,
    partitions: own.map(({ partition }) => partition),
    offsets: own.map(({ offset }) => offset),
  }));
}

/** The partitions that have a committed offset or are assigned to a member, sorted. */
function partitionsOf(
  group: GroupDescription,
  committed: ReadonlyMap<string, CommittedOffset>,
): TopicPartition[] {
  const places = new Map(
    [...committed.values()].map(({ topic, partition }) => [
      partitionName(topic, partition),
      { topic, partition },
    ]),
  );
  for (const { assignment } of group.members) {
    for (const [topic, partitions] of assignment ?? []) {
      for (const partition of partitions) {
        places.set(partitionName(topic, partition), { topic, partition });
      }
    }
  }
  return [...places.values()].sort(comparePartitions);
}

interface GroupSnapshot {
  readonly group: GroupDescription;
  /** By `partitionName`, as `owners` is. */
  readonly committed: ReadonlyMap<string, CommittedOffset>;
  readonly owners: ReadonlyMap<string, string>;
  /** By topic, as the last stable offsets in `stable` are. */
  readonly offsets: ReadonlyMap<string, TopicOffsets>;
  readonly stable: ReadonlyMap<string, Offsets>;
}

async function partitionRow(
  by: By,
  { group, committed, owners, offsets, stable }: GroupSnapshot,
  { topic: name, partition }: TopicPartition,
): Promise<GroupPartition> {
  const { surface } = by;
  const state = stateOf(surface);
  const key = partitionName(name, partition);
  const own = committed.get(key) ?? null;
  const topic = surface.topics.get(name);
  const ends = offsets.get(name) ?? { beginnings: [], ends: [], unavailable: [] };
  const [beginning, end] = [ends.beginnings[partition] ?? null, ends.ends[partition] ?? null];
  const lag = own === null ? null : lagAt(own.offset, ends, partition);
  const waiting = own === null || topic === undefined
    ? null
    : waitingAt(topic, ends, partition, own.offset);
  const memberId = owners.get(key) ?? null;
  return {
    topic: name,
    partition,
    committed: own === null ? null : String(own.offset),
    metadata: own?.metadata || null,
    beginning: beginning === null ? null : String(beginning),
    end: end === null ? null : String(end),
    lag,
    lagSeconds: lag === null ? null : secondsSince(state, waiting === null ? [] : [waiting]),
    trend: lag === null ? null : state.trends.observe(`${group.groupId}/${key}`, lag),
    memberId,
    problems: own === null || topic === undefined ? [] : await hindrances(by, state, {
      topic,
      partition,
      committed: own.offset,
      offsets: ends,
      stable: stable.get(name)!,
    }, { hasMembers: group.members.length > 0, hasOwner: memberId !== null }),
  };
}

export async function groupDetails(by: By, groupId: string): Promise<GroupDetails> {
  const { surface, cluster } = by;
  const state = stateOf(surface);
  const [group, committed] = await fromCoordinator(by, groupId, () =>
    Promise.all([
      describeGroup(cluster, groupId),
      committedOffsets(cluster, groupId),
    ]));
  const owners = ownersOf(group);
  const places = partitionsOf(group, committed);
  const topics = [...new Set(places.map(({ topic }) => topic))]
    .flatMap((name) => surface.topics.get(name) ?? []);
  const [offsets, stable] = await Promise.all([
    topicOffsets(state.nodes, topics),
    offsetsAt(state.nodes, topics, LATEST, READ_COMMITTED),
  ]);
  const { type, protocolType, coordinator: { id: coordinator } } = group;
  const listed = { groupId, type, protocolType, state: group.state, coordinator };
  const [row] = await rowsFrom(surface, [listed], {
    committed: new Map([[groupId, byTopic(groupId, [...committed.values()])]]),
    members: new Map([[groupId, group.members.length]]),
    offsets,
  });
  const snapshot = { group, committed, owners, offsets, stable };
  const partitions = await Promise.all(places.map((each) => partitionRow(by, snapshot, each)));
  return {
    ...row,
    assignor: group.assignor,
    epoch: group.groupEpoch,
    memberDetails: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      host: member.clientHost.replace(/^\//, ""),
      rack: member.rackId,
      epoch: member.memberEpoch,
      assignment: listOf(member.assignment),
      target: listOf(member.targetAssignment),
      subscribed: member.subscribedTopicNames === null ? null : [...member.subscribedTopicNames],
      subscribedPattern: member.subscribedTopicRegex,
    })),
    partitions,
    problems: groupProblems(group, row.lag),
  };
}
