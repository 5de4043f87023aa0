/** Resets and deletes group offsets, and deletes groups. */
import {
  type OffsetReset,
  planOffsetResets,
  type ResetTarget,
} from "../../../../client/admin/offset_reset.ts";
import { delayedJobWarnings } from "../../../../client/admin/data_loss/delayed_jobs.ts";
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
import type { TopicPartition } from "../../../../client/consumer/fetch.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Notice } from "../../api/common.ts";
import type { GroupDeleted, OffsetsSet, OffsetTarget, SetOffsets } from "../../api/groups.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import { fromCoordinator } from "./group_reads.ts";
import { requireTopic } from "../topics/topic_changes.ts";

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

/** Returns the partitions that a target selects. Throws UNKNOWN_TOPIC_OR_PARTITION. */
function selectPartitions(
  context: CallerContext,
  { topic, partitions }: OffsetTarget,
  committed: Committed,
): TopicPartition[] {
  if (topic === undefined) {
    return [...committed.values()].filter((each) =>
      partitions?.includes(each.partition) !== false && context.serviceHost.topics.has(each.topic)
    );
  }
  const existing = requireTopic(context, topic).partitions;
  return Array.from(partitions ?? existing.keys(), (partition) => {
    if (existing[partition] !== undefined) return { topic, partition };
    const message = `Topic ${topic} has no partition ${partition}`;
    throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", message);
  });
}

function requireUnchanged(name: string, expected: string | null, before: number | null): void {
  if ((before === null ? null : String(before)) === expected) return;
  throw new KafkaError(
    "INVALID_REQUEST",
    `The committed offset of ${name} is now ${before ?? "none"}, but ${expected ?? "none"} ` +
      "was expected. Repeat the dry run",
  );
}

function toResetTarget(target: OffsetTarget): ResetTarget {
  if (target.to === "offset") return { to: "offset", offset: Number(target.offset) };
  return target.to === "shift" ? { to: "shift", by: Number(target.by) } : target;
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
  const { monitor } = getClusterState(context.serviceHost).nodes;
  for (const target of targets) {
    const requests = selectPartitions(context, target, committed)
      .map((each) => ({ ...each, target: toResetTarget(target) }));
    for (const reset of await planOffsetResets({ cluster, monitor }, requests, committed)) {
      const { topic, partition, before, requested, offset } = reset;
      const name = partitionName(topic, partition);
      if (target.to === "offset" && target.ifCommitted !== undefined) {
        requireUnchanged(name, target.ifCommitted, before);
      }
      if (requested !== null && requested !== offset) {
        warnings.push(clampedOffsetWarning(name, requested, offset));
      }
      resets.set(name, reset);
    }
  }
  const planned = [...resets.values()].sort(comparePartitions);
  warnings.push(...await delayedJobWarnings(cluster, groupId, planned));
  if (!dryRun && planned.length > 0) {
    const failed = await resetGroupOffsets(cluster, group, planned);
    const unchanged = new Set(
      failed.map(({ topic, partition }) => partitionName(topic, partition)),
    );
    const changed = planned
      .filter(({ topic, partition }) => !unchanged.has(partitionName(topic, partition)));
    // The broker audits AlterShareGroupOffsets itself.
    if (group.type !== "Share") auditReset(context, groupId, changed);
    if (failed.length > 0) requireNoError(failed[0].errorCode);
  }
  return {
    dryRun,
    warnings,
    partitions: planned.map(({ topic, partition, before, offset: after, end }) => ({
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
