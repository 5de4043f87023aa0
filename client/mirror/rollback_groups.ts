/** Reads the groups' offsets in rolled-back topics, and commits their translations in the source. */
import { forEachConcurrently } from "../../lib/async/concurrently.ts";
import { decodeOrigin, ORIGIN_TAG } from "../../protocol/data/offset_origin.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { AclOperation } from "../../security/acl.ts";
import {
  commitOffsets,
  committedOffsets,
  committedOffsetsOn,
  type OffsetAndMetadata,
  partitionName,
  retryOnCoordinatorError,
} from "../admin/group_offsets.ts";
import { nullOn } from "../admin/requests.ts";
import {
  alterShareOffsets,
  resumeOffset,
  shareGroupsOn,
  type ShareOffset,
  shareOffsets,
  shareOffsetsOn,
} from "../admin/share_groups.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  type GroupBatch,
  listGroupBatches,
  readActiveGroups,
  requireGroup,
} from "./active_members.ts";
import type { TopicPartition } from "../consumer/fetch.ts";
import { strayCount, type Tail, type TailSummary } from "./copy_back/tail.ts";
import {
  type GroupOffset,
  resolveCommit,
  type SurveyedTail,
  type TranslatedOffset,
} from "./copy_back/resolve_commit.ts";
import { type Finding, groupFinding } from "./cutover.ts";
import { isClusterError } from "./logs/layout.ts";
import { grantRemedy } from "./source_access.ts";

/** The last version that reports the permissions for a group that does not exist or is not classic. */
const DESCRIBE_GROUPS_VERSION_MAX = 5;

/** A share group keeps this assignment epoch until a client joins it or resets its offsets. */
const UNUSED_EPOCH = 1;

const FETCH_OPTIONS = {
  requireStable: true,
  taggedFields: [{ tag: ORIGIN_TAG, data: new Uint8Array(0) }],
};

const DENIED_REMEDY = "delete the group here if it is not needed, or " +
  grantRemedy("Read", "the group", "the principal of --source-config");

export interface Findings {
  readonly blockers: Finding[];
  readonly warnings: Finding[];
}

const nameOf = ({ topic, partition }: TopicPartition) => partitionName(topic, partition);

export function missingRecords(tail: Tail & TailSummary): number {
  return Math.max(0, tail.promotionOffset + tail.records + strayCount(tail) - tail.source.end);
}

export function hasLaterRecords(tail: SurveyedTail): boolean {
  return tail.source.end > tail.promotionOffset + tail.records + strayCount(tail);
}

/** A negative bit field means that the broker did not report the permissions. */
function isDenied(authorizedOperations: number, operation: number): boolean {
  return authorizedOperations >= 0 && (authorizedOperations & (1 << operation)) === 0;
}

function startOffsets(
  groupId: string,
  offsets: readonly ShareOffset[],
  tails?: ReadonlyMap<string, Tail>,
): OffsetAndMetadata[] {
  return offsets.flatMap((each) => {
    const { topic, partition, errorCode } = each;
    requireGroup({ groupId, errorCode });
    const offset = resumeOffset(each, tails?.get(nameOf(each))?.local.end);
    return offset === null ? [] : [{ topic, partition, offset }];
  });
}

async function readShareBatch(
  client: ClusterClient,
  { node, ids }: GroupBatch,
  tails: ReadonlyMap<string, Tail>,
): Promise<GroupOffset[]> {
  const described = await shareGroupsOn(client, node, ids);
  const unused = described.filter((each) =>
    !each.errorCode && each.assignmentEpoch <= UNUSED_EPOCH
  );
  return (await shareOffsetsOn(client, node, ids)).flatMap((group) => {
    requireGroup(group);
    const { groupId, offsets } = group;
    const isUnused = unused.some((each) => each.groupId === groupId);
    return startOffsets(groupId, offsets.filter((each) => tails.has(nameOf(each))), tails).map(
      (each) => {
        // Older versions did not record a reset.
        const isCopy = isUnused && each.offset <= tails.get(nameOf(each))!.promotionOffset;
        const origin = isCopy ? { isCopy, copiedOffset: each.offset } : undefined;
        return { ...each, groupId, isShare: true, origin };
      },
    );
  });
}

/** Throws a retriable error while a coordinator is unavailable or a transaction has pending offsets in `partitions`. */
export async function readGroupOffsets(
  client: ClusterClient,
  partitions: readonly Tail[],
): Promise<GroupOffset[]> {
  const tails = new Map(partitions.map((tail) => [nameOf(tail), tail]));
  const all: GroupOffset[] = [];
  for (const batch of await listGroupBatches(client)) {
    const { node, type, ids } = batch;
    if (type === "Share") {
      for (const each of await readShareBatch(client, batch, tails)) all.push(each);
      continue;
    }
    for (let group of await committedOffsetsOn(client, node, ids, FETCH_OPTIONS)) {
      const { groupId } = group;
      // An application that remains here always has pending offsets, but in other topics.
      if (group.errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT) {
        const options = { ...FETCH_OPTIONS, partitions };
        [group] = await committedOffsetsOn(client, node, [groupId], options);
      }
      requireGroup(group);
      for (const { taggedFields, ...each } of group.offsets) {
        const origin = decodeOrigin(taggedFields);
        if (tails.has(nameOf(each))) all.push({ ...each, groupId, isShare: false, origin });
      }
    }
  }
  return all;
}

/** Returns null if the source has no share groups. */
async function readSourceOffsets(
  source: ClusterClient,
  partitions: readonly GroupOffset[],
  requireStable: boolean,
): Promise<Map<string, OffsetAndMetadata> | null> {
  const [{ groupId, isShare }] = partitions;
  if (!isShare) return await committedOffsets(source, groupId, { partitions, requireStable });
  const offsets = await source
    .withRetries(async () => startOffsets(groupId, await shareOffsets(source, groupId)))
    .catch(nullOn("UNSUPPORTED_VERSION"));
  return offsets &&
    new Map(offsets.map((each) => [partitionName(each.topic, each.partition), each]));
}

async function mayCommit(source: ClusterClient, groupId: string): Promise<boolean> {
  const request = { groups: [groupId], includeAuthorizedOperations: true };
  const { groups } = await source
    .sendToCoordinator(groupId, DescribeGroups, request, DESCRIBE_GROUPS_VERSION_MAX);
  retryOnCoordinatorError(groups);
  return !isDenied(groups[0].authorizedOperations, AclOperation.READ);
}

/** Runs `task` for each group. A broker's error becomes a blocker of that group. */
function forEachGroup<T extends GroupOffset>(
  offsets: readonly T[],
  blockers: Finding[],
  task: (groupId: string, offsets: T[]) => Promise<string | null>,
): Promise<void> {
  const groups = [...Map.groupBy(offsets, ({ groupId }) => groupId)];
  return forEachConcurrently(groups, async ([groupId, ofGroup]) => {
    const problem = await task(groupId, ofGroup).catch((error) => {
      if (!isClusterError(error)) throw error;
      const isGroupDenied = error instanceof KafkaError &&
        error.errorName === "GROUP_AUTHORIZATION_FAILED";
      return isGroupDenied ? DENIED_REMEDY : error.message;
    });
    if (problem === null) return;
    blockers.push(groupFinding(groupId, `cannot commit its offsets in the source: ${problem}`));
  });
}

/** Returns the offsets that must change in the source. `tails` is keyed by `partitionName`. */
export async function planCommits(
  source: ClusterClient,
  offsets: readonly GroupOffset[],
  tails: ReadonlyMap<string, SurveyedTail>,
  { blockers, warnings }: Findings,
): Promise<TranslatedOffset[]> {
  const surveyed = offsets.filter((each) => tails.has(nameOf(each)));
  const ids = new Set(surveyed.map(({ groupId }) => groupId));
  const active = await source.withRetries(() => readActiveGroups(source, (id) => ids.has(id)));
  const commits = new Map<GroupOffset, TranslatedOffset>();
  await forEachGroup(surveyed, blockers, async (groupId, ofGroup) => {
    const current = await readSourceOffsets(source, ofGroup, !active.has(groupId));
    if (current === null) {
      warnings.push(groupFinding(groupId, "it is omitted, because the source has no share groups"));
      return null;
    }
    for (const each of ofGroup) {
      const tail = tails.get(nameOf(each))!;
      const mayHaveResumed = tail.isRerun && (active.has(groupId) || hasLaterRecords(tail));
      const { commit, warning } = resolveCommit(
        each,
        current.get(nameOf(each)),
        tail,
        mayHaveResumed,
      );
      if (commit) commits.set(each, commit);
      if (warning) warnings.push(groupFinding(groupId, warning));
    }
    if (!ofGroup.some((each) => commits.has(each))) return null;
    if (active.has(groupId)) return "the group has active members there; stop them";
    const isAllowed = await source.withRetries(() => mayCommit(source, groupId));
    return isAllowed ? null : DENIED_REMEDY;
  });
  return surveyed.flatMap((each) => commits.get(each) ?? []);
}

/** Returns the groups that failed. */
export async function commitInSource(
  source: ClusterClient,
  commits: readonly TranslatedOffset[],
): Promise<Finding[]> {
  const blockers: Finding[] = [];
  await forEachGroup(commits, blockers, async (groupId, ofGroup) => {
    // The copy of the records can take long, and OffsetCommit has no condition.
    const current = await readSourceOffsets(source, ofGroup, true);
    const hasMoved = ofGroup.some((each) =>
      ![each.replaces, each.sourceOffset].includes(current?.get(nameOf(each))?.offset)
    );
    if (hasMoved) return "a client has just committed there; stop it and rerun the command";
    // Our leader epochs mean nothing in the source.
    const offsets = ofGroup.map((each) => ({
      ...each,
      offset: each.sourceOffset,
      leaderEpoch: null,
    }));
    const commit = ofGroup[0].isShare ? alterShareOffsets : commitOffsets;
    const [failed] = await commit(source, groupId, offsets);
    if (failed === undefined) return null;
    return `${partitionName(failed.topic, failed.partition)}: ${errorMessage(failed.errorCode)}`;
  });
  return blockers;
}
