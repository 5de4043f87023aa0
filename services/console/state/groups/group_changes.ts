/** Changes to groups: where they go on, and that they are forgotten. */
import { requireOffsets } from "../../../../client/availability.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import {
  commitOffsets,
  type CommittedOffset,
  committedOffsets,
  comparePartitions,
  type NotedOffset,
  partitionName,
} from "../../../../client/admin/group_offsets.ts";
import {
  deleteGroup,
  describeGroup,
  type GroupDescription,
} from "../../../../client/admin/groups.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { OffsetDelete } from "../../../../protocol/messages/47_offset_delete.ts";
import type { Notice } from "../../api/common.ts";
import type { GroupDeleted, OffsetsSet, OffsetTarget } from "../../api/groups.ts";
import type { By } from "../caller_context.ts";
import { stateOf } from "../cluster_state.ts";
import { fromCoordinator } from "./group_reads.ts";
import { requireTopic } from "../topics/topic_changes.ts";
import { NO_RECORD, requireAvailable, topicOffsets } from "../topics/topic_offsets.ts";

function describe(by: By, groupId: string): Promise<GroupDescription> {
  return fromCoordinator(by, groupId, () => describeGroup(by.cluster, groupId));
}

/** Throws NON_EMPTY_GROUP: members go on from where they are, and commit that. */
async function requireNoMembers(by: By, groupId: string): Promise<void> {
  try {
    const { members, state } = await describe(by, groupId);
    if (members.length === 0) return;
    const message = `The group "${groupId}" is ${state} with ${members.length} members`;
    throw new KafkaError("NON_EMPTY_GROUP", message);
  } catch (error) {
    // A group may be given offsets before its first member comes.
    if (!(error instanceof KafkaError) || error.errorName !== "GROUP_ID_NOT_FOUND") throw error;
  }
}

type Committed = ReadonlyMap<string, CommittedOffset>;

interface Move {
  readonly topic: string;
  readonly partition: number;
  readonly before: number | null;
  readonly after: number;
  readonly end: number;
}

/** The partitions that a target names, by topic. Throws UNKNOWN_TOPIC_OR_PARTITION. */
function chosenBy(by: By, target: OffsetTarget, committed: Committed): Map<string, number[]> {
  if (target.topic !== undefined) {
    const known = requireTopic(by, target.topic).partitions;
    const wanted = target.partitions ?? [...known.keys()];
    for (const partition of wanted) {
      if (known[partition] !== undefined) continue;
      const message = `${target.topic} has no partition ${partition}`;
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", message);
    }
    return new Map([[target.topic, [...wanted]]]);
  }
  const own = [...committed.values()].filter(({ topic, partition }) =>
    target.partitions?.includes(partition) !== false && by.surface.topics.has(topic)
  );
  return new Map(
    Array.from(Map.groupBy(own, ({ topic }) => topic), ([topic, places]) => [
      topic,
      places.map(({ partition }) => partition),
    ]),
  );
}

function requireUnmoved(name: string, expected: string | null, before: number | null): void {
  if ((before === null ? null : String(before)) === expected) return;
  throw new KafkaError(
    "INVALID_REQUEST",
    `The group is at ${before ?? "no offset"} in ${name} by now, not at ${expected ?? "none"}. ` +
      "Look at a new dry run",
  );
}

async function movesOf(
  by: By,
  target: OffsetTarget,
  committed: Committed,
  warnings: Notice[],
): Promise<Move[]> {
  const { nodes } = stateOf(by.surface);
  const chosen = chosenBy(by, target, committed);
  const topics = [...chosen.keys()].map((name) => requireTopic(by, name));
  // A leader that cannot tell is not one that has nothing so late: this throws.
  const atTime = new Map<string, ReadonlyMap<number, number>>();
  if (target.to === "time") {
    for (const [topic, partitions] of chosen) {
      const monitored = { cluster: by.cluster, monitor: nodes.monitor };
      atTime.set(topic, await requireOffsets(monitored, topic, partitions, target.timestamp));
    }
  }
  const offsets = await topicOffsets(nodes, topics);
  const moves: Move[] = [];
  for (const [topic, partitions] of chosen) {
    requireAvailable(topic, offsets.get(topic)!, partitions);
    const { beginnings, ends } = offsets.get(topic)!;
    for (const partition of partitions) {
      const name = partitionName(topic, partition);
      const [begin, end] = [beginnings[partition]!, ends[partition]!];
      const before = committed.get(name)?.offset ?? null;
      if (target.to === "offset" && target.ifCommitted !== undefined) {
        requireUnmoved(name, target.ifCommitted, before);
      }
      const wanted = wantedOffset(
        target,
        { before, begin, end, name },
        atTime.get(topic)?.get(partition),
      );
      const after = Math.min(end, Math.max(begin, wanted));
      if (after !== wanted) warnings.push(heldBack(name, wanted, after));
      moves.push({ topic, partition, before, after, end });
    }
  }
  return moves;
}

function wantedOffset(
  target: OffsetTarget,
  { before, begin, end, name }: {
    readonly before: number | null;
    readonly begin: number;
    readonly end: number;
    readonly name: string;
  },
  atTime: number | undefined,
): number {
  switch (target.to) {
    case "earliest":
      return begin;
    case "latest":
      return end;
    case "offset":
      return Number(target.offset);
    case "time":
      return atTime === NO_RECORD ? end : atTime!;
    case "shift":
      if (before !== null) return before + Number(target.by);
      throw new KafkaError(
        "INVALID_REQUEST",
        `The group has no offset in ${name} that could be shifted. Name the partitions that it has`,
      );
  }
}

function heldBack(partition: string, wanted: number, taken: number): Notice {
  return {
    code: "outsideLog",
    message: `${partition} does not have the offset ${wanted}; ${taken} is taken.`,
    remedy: null,
    values: { partition, wanted, taken },
  };
}

/** With the longest topic names, this many partitions fit into one audit event. */
const AUDITED_PER_EVENT = 16;

/** The broker cannot tell a reset from the commit of a consumer that assigns its own partitions. */
function auditReset(
  { surface, asker }: By,
  groupId: string,
  offsets: readonly NotedOffset[],
): void {
  for (let i = 0; i < offsets.length; i += AUDITED_PER_EVENT) {
    const topics = offsets.slice(i, i + AUDITED_PER_EVENT)
      .map(({ topic: name, partition: partitionIndex, offset }) => ({
        name,
        partitionIndex,
        offset,
      }));
    surface.auditOf(asker).changed("ResetOffsets", { groupId, topics });
  }
}

/** Plans where a group goes on, and commits that unless it is all. */
export async function setOffsets(
  by: By,
  groupId: string,
  targets: readonly OffsetTarget[],
  dryRun: boolean,
): Promise<OffsetsSet> {
  const { cluster } = by;
  await requireNoMembers(by, groupId);
  const committed = await committedOffsets(cluster, groupId);
  const warnings: Notice[] = [];
  const moves = new Map<string, Move>();
  for (const target of targets) {
    for (const move of await movesOf(by, target, committed, warnings)) {
      moves.set(partitionName(move.topic, move.partition), move);
    }
  }
  const planned = [...moves.values()].sort(comparePartitions);
  if (!dryRun && planned.length > 0) {
    const offsets = planned.map(({ topic, partition, after }) => ({
      topic,
      partition,
      offset: after,
    }));
    const failed = await commitOffsets(cluster, groupId, offsets);
    const unchanged = new Set(
      failed.map(({ topic, partition }) => partitionName(topic, partition)),
    );
    auditReset(
      by,
      groupId,
      offsets.filter(({ topic, partition }) => !unchanged.has(partitionName(topic, partition))),
    );
    if (failed.length > 0) requireNoError(failed[0].errorCode);
  }
  return {
    dryRun,
    warnings,
    partitions: planned.map(({ topic, partition, before, after, end }) => ({
      topic,
      partition,
      before: before === null ? null : String(before),
      after: String(after),
      lag: end - after,
    })),
  };
}

function forgotten(committed: Iterable<CommittedOffset>): GroupDeleted["partitions"] {
  return [...committed].sort(comparePartitions)
    .map(({ topic, partition, offset }) => ({ topic, partition, committed: String(offset) }));
}

export async function removeGroup(
  by: By,
  groupId: string,
  dryRun: boolean,
): Promise<GroupDeleted> {
  const { cluster } = by;
  await describe(by, groupId);
  await requireNoMembers(by, groupId);
  const committed = await committedOffsets(cluster, groupId);
  if (!dryRun) await deleteGroup(cluster, groupId);
  return { dryRun, warnings: [], groupId, partitions: forgotten(committed.values()) };
}

/** Has a group forget its offsets in a topic, or in some of its partitions. */
export async function deleteOffsets(
  by: By,
  groupId: string,
  { topic, partitions }: { readonly topic: string; readonly partitions?: readonly number[] },
  dryRun: boolean,
): Promise<GroupDeleted> {
  const { cluster } = by;
  await describe(by, groupId);
  const own = [...(await committedOffsets(cluster, groupId)).values()].filter((each) =>
    each.topic === topic && partitions?.includes(each.partition) !== false
  );
  if (!dryRun && own.length > 0) {
    const answer = await cluster.askCoordinator(groupId, OffsetDelete, {
      groupId,
      topics: [{
        name: topic,
        partitions: own.map(({ partition: partitionIndex }) => ({ partitionIndex })),
      }],
    });
    requireNoError(answer.errorCode);
    for (const { errorCode } of answer.topics.flatMap(({ partitions }) => partitions)) {
      requireNoError(errorCode);
    }
  }
  return { dryRun, warnings: [], groupId, partitions: forgotten(own) };
}
