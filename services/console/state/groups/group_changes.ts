/** Resets and deletes group offsets, and deletes groups. */
import { requireOffsets } from "../../../../client/availability.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import {
  deleteGroupOffsets,
  describeAnyGroup,
  type GroupOffset,
  groupOffsets,
  type GroupRef,
  offsetsToDelete,
  resetGroupOffsets,
} from "../../../../client/admin/any_group.ts";
import {
  comparePartitions,
  type OffsetAndMetadata,
  partitionName,
} from "../../../../client/admin/group_offsets.ts";
import { deleteGroup, type GroupDescription } from "../../../../client/admin/groups.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Notice } from "../../api/common.ts";
import type { GroupDeleted, OffsetsSet, OffsetTarget, SetOffsets } from "../../api/groups.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { fromCoordinator } from "./group_reads.ts";
import { requireTopic } from "../topics/topic_changes.ts";
import { NO_RECORD, requireAvailable, topicOffsets } from "../topics/topic_offsets.ts";

function describe(context: CallerContext, groupId: string): Promise<GroupDescription> {
  return fromCoordinator(context, groupId, () => describeAnyGroup(context.cluster, groupId));
}

/**
 * Throws NON_EMPTY_GROUP. Active members would continue from their positions and overwrite the
 * offsets.
 */
function requireNoMembers({ groupId, members, state }: GroupDescription): void {
  if (members.length === 0) return;
  const message = `Group "${groupId}" is ${state} with ${members.length} ${
    members.length === 1 ? "member" : "members"
  }`;
  throw new KafkaError("NON_EMPTY_GROUP", message);
}

/** Offsets can be set for a group before its first member joins. Throws NON_EMPTY_GROUP. */
async function groupToReset(
  context: CallerContext,
  groupId: string,
  isShare: boolean,
): Promise<GroupRef> {
  try {
    const group = await describe(context, groupId);
    requireNoMembers(group);
    return group;
  } catch (error) {
    if (!(error instanceof KafkaError) || error.errorName !== "GROUP_ID_NOT_FOUND") throw error;
    return { groupId, type: isShare ? "Share" : "Classic" };
  }
}

type Committed = ReadonlyMap<string, GroupOffset>;

interface OffsetReset {
  readonly topic: string;
  readonly partition: number;
  readonly before: number | null;
  readonly after: number;
  readonly end: number;
}

/** Returns the partitions that a target selects, by topic. Throws UNKNOWN_TOPIC_OR_PARTITION. */
function selectPartitions(
  context: CallerContext,
  target: OffsetTarget,
  committed: Committed,
): Map<string, number[]> {
  if (target.topic !== undefined) {
    const partitions = requireTopic(context, target.topic).partitions;
    const selected = target.partitions ?? [...partitions.keys()];
    for (const partition of selected) {
      if (partitions[partition] !== undefined) continue;
      const message = `Topic ${target.topic} has no partition ${partition}`;
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", message);
    }
    return new Map([[target.topic, [...selected]]]);
  }
  const matching = [...committed.values()].filter(({ topic, partition }) =>
    target.partitions?.includes(partition) !== false && context.serviceHost.topics.has(topic)
  );
  return new Map(
    Array.from(Map.groupBy(matching, ({ topic }) => topic), ([topic, offsets]) => [
      topic,
      offsets.map(({ partition }) => partition),
    ]),
  );
}

function requireUnchanged(name: string, expected: string | null, before: number | null): void {
  if ((before === null ? null : String(before)) === expected) return;
  throw new KafkaError(
    "INVALID_REQUEST",
    `The committed offset of ${name} is now ${before ?? "none"}, but ${expected ?? "none"} ` +
      "was expected. Repeat the dry run",
  );
}

async function planResets(
  context: CallerContext,
  target: OffsetTarget,
  committed: Committed,
  warnings: Notice[],
): Promise<OffsetReset[]> {
  const { nodes } = getClusterState(context.serviceHost);
  const selected = selectPartitions(context, target, committed);
  const topics = [...selected.keys()].map((name) => requireTopic(context, name));
  // This throws if a leader is unavailable, which must not be mistaken for a partition with no
  // record that recent.
  const atTime = new Map<string, ReadonlyMap<number, number>>();
  if (target.to === "time") {
    for (const [topic, partitions] of selected) {
      const monitored = { cluster: context.cluster, monitor: nodes.monitor };
      atTime.set(topic, await requireOffsets(monitored, topic, partitions, target.timestamp));
    }
  }
  const offsets = await topicOffsets(nodes, topics);
  const resets: OffsetReset[] = [];
  for (const [topic, partitions] of selected) {
    requireAvailable(topic, offsets.get(topic)!, partitions);
    const { beginnings, ends } = offsets.get(topic)!;
    for (const partition of partitions) {
      const name = partitionName(topic, partition);
      const [start, end] = [beginnings[partition]!, ends[partition]!];
      const before = committed.get(name)?.offset ?? null;
      if (target.to === "offset" && target.ifCommitted !== undefined) {
        requireUnchanged(name, target.ifCommitted, before);
      }
      const requested = targetOffset(
        target,
        { before, start, end, name },
        atTime.get(topic)?.get(partition),
      );
      const after = Math.min(end, Math.max(start, requested));
      if (after !== requested) warnings.push(clampedOffsetWarning(name, requested, after));
      resets.push({ topic, partition, before, after, end });
    }
  }
  return resets;
}

function targetOffset(
  target: OffsetTarget,
  { before, start, end, name }: {
    readonly before: number | null;
    readonly start: number;
    readonly end: number;
    readonly name: string;
  },
  atTime: number | undefined,
): number {
  switch (target.to) {
    case "earliest":
      return start;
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
        `Cannot shift ${name}: the group has no committed offset for it. Select only ` +
          "partitions with committed offsets",
      );
  }
}

function clampedOffsetWarning(partition: string, requested: number, clamped: number): Notice {
  return {
    code: "outsideLog",
    message: `Offset ${requested} is out of range for ${partition}; using ${clamped} instead.`,
    remedy: null,
    values: { partition, wanted: requested, taken: clamped },
  };
}

/** With the longest topic names, this many partitions fit into one audit event. */
const AUDITED_PER_EVENT = 16;

/**
 * The broker cannot distinguish a reset from a commit by a consumer with manual assignment, so it
 * is audited here.
 */
function auditReset(
  { serviceHost, caller }: CallerContext,
  groupId: string,
  offsets: readonly OffsetAndMetadata[],
): void {
  for (let i = 0; i < offsets.length; i += AUDITED_PER_EVENT) {
    const topics = offsets.slice(i, i + AUDITED_PER_EVENT)
      .map(({ topic: name, partition: partitionIndex, offset }) => ({
        name,
        partitionIndex,
        offset,
      }));
    serviceHost.auditOf(caller).changed("ResetOffsets", { groupId, topics });
  }
}

/** Computes a group's new offsets, and commits them unless this is a dry run. */
export async function setOffsets(
  context: CallerContext,
  groupId: string,
  { targets, share = false }: SetOffsets,
  dryRun: boolean,
): Promise<OffsetsSet> {
  const { cluster } = context;
  const group = await groupToReset(context, groupId, share);
  const committed = await groupOffsets(cluster, group);
  const warnings: Notice[] = [];
  const resets = new Map<string, OffsetReset>();
  for (const target of targets) {
    for (const reset of await planResets(context, target, committed, warnings)) {
      resets.set(partitionName(reset.topic, reset.partition), reset);
    }
  }
  const planned = [...resets.values()].sort(comparePartitions);
  if (!dryRun && planned.length > 0) {
    const offsets = planned.map(({ topic, partition, after }) => ({
      topic,
      partition,
      offset: after,
    }));
    const failed = await resetGroupOffsets(cluster, group, offsets);
    const unchanged = new Set(
      failed.map(({ topic, partition }) => partitionName(topic, partition)),
    );
    const changed = offsets
      .filter(({ topic, partition }) => !unchanged.has(partitionName(topic, partition)));
    // The broker audits AlterShareGroupOffsets itself.
    if (group.type !== "Share") auditReset(context, groupId, changed);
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

function deletedOffsets(committed: Iterable<GroupOffset>): GroupDeleted["partitions"] {
  return [...committed].filter(({ offset }) => offset !== null).sort(comparePartitions)
    .map(({ topic, partition, offset }) => ({ topic, partition, committed: String(offset) }));
}

export async function removeGroup(
  context: CallerContext,
  groupId: string,
  dryRun: boolean,
): Promise<GroupDeleted> {
  const { cluster } = context;
  const group = await describe(context, groupId);
  requireNoMembers(group);
  const committed = await groupOffsets(cluster, group);
  if (!dryRun) await deleteGroup(cluster, groupId);
  return { dryRun, warnings: [], groupId, partitions: deletedOffsets(committed.values()) };
}

/** Deletes a group's committed offsets for a topic, or for some of its partitions. */
export async function deleteOffsets(
  context: CallerContext,
  groupId: string,
  { topic, partitions }: { readonly topic: string; readonly partitions?: readonly number[] },
  dryRun: boolean,
): Promise<GroupDeleted> {
  const { cluster } = context;
  const group = await describe(context, groupId);
  if (group.type === "Share") requireNoMembers(group);
  const matching = await offsetsToDelete(cluster, group, topic, partitions);
  if (!dryRun) await deleteGroupOffsets(cluster, group, matching);
  return { dryRun, warnings: [], groupId, partitions: deletedOffsets(matching) };
}
