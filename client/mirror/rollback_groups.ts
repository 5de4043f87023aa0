/** Reads the groups' offsets in rolled-back topics, and commits their translations in the source. */
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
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
  type ShareOffset,
  shareOffsets,
  shareOffsetsOn,
} from "../admin/share_groups.ts";
import type { ClusterClient } from "../cluster.ts";
import { listGroupBatches, readActiveGroups, requireGroup } from "./active_members.ts";
import type { Tail, TailSummary } from "./copy_back/tail.ts";
import { translateCommit } from "./copy_back/translate_commit.ts";
import type { Finding } from "./cutover.ts";
import { isClusterError } from "./logs/layout.ts";
import { forEachConcurrently } from "./logs/log_reader.ts";

/** The last version that reports the permissions for a group that does not exist or is not classic. */
const DESCRIBE_GROUPS_VERSION_MAX = 5;

export interface GroupOffset extends OffsetAndMetadata {
  readonly groupId: string;
  readonly isShare: boolean;
}

export interface TranslatedOffset extends GroupOffset {
  readonly sourceOffset: number;
}

export interface SurveyedTail extends Tail, TailSummary {
  readonly isRolledBack: boolean;
}

export interface Findings {
  readonly blockers: Finding[];
  readonly warnings: Finding[];
}

export const groupFinding = (groupId: string, message: string): Finding => (
  { resource: `group:${groupId}`, message }
);

/** A negative bit field means that the broker did not report the permissions. */
function isDenied(authorizedOperations: number, operation: number): boolean {
  return authorizedOperations >= 0 && (authorizedOperations & (1 << operation)) === 0;
}

function startOffsets(
  groupId: string,
  offsets: readonly ShareOffset[],
  ends?: ReadonlyMap<string, number>,
): OffsetAndMetadata[] {
  return offsets.flatMap((each) => {
    const { topic, partition, errorCode } = each;
    requireGroup({ groupId, errorCode });
    const offset = resumeOffset(each, ends?.get(partitionName(topic, partition)));
    return offset === null ? [] : [{ topic, partition, offset }];
  });
}

/** Throws a retriable error while a coordinator is unavailable or a transaction has pending offsets in `partitions`. */
export async function readGroupOffsets(
  client: ClusterClient,
  partitions: readonly Tail[],
): Promise<GroupOffset[]> {
  const topics = new Set(partitions.map(({ topic }) => topic));
  const ends = new Map(
    partitions.map(({ topic, partition, local }) => [partitionName(topic, partition), local.end]),
  );
  const all: GroupOffset[] = [];
  const isSelected = ({ topic }: { topic: string }) => topics.has(topic);
  for (const { node, type, ids } of await listGroupBatches(client)) {
    const isShare = type === "Share";
    const groups = isShare
      ? (await shareOffsetsOn(client, node, ids)).map((group) => (
        { ...group, offsets: startOffsets(group.groupId, group.offsets.filter(isSelected), ends) }
      ))
      : await committedOffsetsOn(client, node, ids, { requireStable: true });
    for (let group of groups) {
      const { groupId } = group;
      // An application that remains here always has pending offsets, but in other topics.
      if (group.errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT) {
        const options = { requireStable: true, partitions };
        [group] = await committedOffsetsOn(client, node, [groupId], options);
      }
      requireGroup(group);
      for (const each of group.offsets) {
        if (isSelected(each)) all.push({ ...each, groupId, isShare });
      }
    }
  }
  return all;
}

/** Returns null if the source has no share groups. */
async function readSourceOffsets(
  source: ClusterClient,
  { groupId, isShare }: GroupOffset,
): Promise<Map<string, OffsetAndMetadata> | null> {
  if (!isShare) return await committedOffsets(source, groupId);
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

/** A rerun must not rewind a group that has resumed in the source. */
function needsCommit(
  wanted: TranslatedOffset,
  current: OffsetAndMetadata | undefined,
  { isRolledBack, promotionOffset, records, source }: SurveyedTail,
  isActive: boolean,
): boolean {
  if (current === undefined || current.offset < wanted.sourceOffset) return true;
  const hasResumed = isActive || source.end > promotionOffset + records ||
    (current.offset > promotionOffset && current.offset <= source.end);
  if (isRolledBack && hasResumed) return false;
  return current.offset !== wanted.sourceOffset || current.metadata !== wanted.metadata;
}

/** Runs `task` for each group. A broker's error becomes a blocker of that group. */
function forEachGroup(
  offsets: readonly TranslatedOffset[],
  blockers: Finding[],
  task: (groupId: string, offsets: TranslatedOffset[]) => Promise<string | null>,
): Promise<void> {
  const groups = [...Map.groupBy(offsets, ({ groupId }) => groupId)];
  return forEachConcurrently(groups, async ([groupId, ofGroup]) => {
    const problem = await task(groupId, ofGroup).catch((error) => {
      if (!isClusterError(error)) throw error;
      return error.message;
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
  const nameOf = ({ topic, partition }: GroupOffset) => partitionName(topic, partition);
  const translated = offsets.filter((each) => tails.has(nameOf(each))).map((each) => (
    { ...each, ...translateCommit(each, tails.get(nameOf(each))!.translated) }
  ));
  const active = await source.withRetries(() => readActiveGroups(source));
  const commits = new Set<TranslatedOffset>();
  await forEachGroup(translated, blockers, async (groupId, ofGroup) => {
    const current = await readSourceOffsets(source, ofGroup[0]);
    if (current === null) {
      warnings.push(groupFinding(groupId, "it is omitted, because the source has no share groups"));
      return null;
    }
    const needed = ofGroup.filter((each) =>
      needsCommit(each, current.get(nameOf(each)), tails.get(nameOf(each))!, active.has(groupId))
    );
    if (needed.length === 0) return null;
    for (const each of needed) commits.add(each);
    if (active.has(groupId)) return "the group has active members there; stop them";
    const isAllowed = await source.withRetries(() => mayCommit(source, groupId));
    return isAllowed ? null : "grant the principal of --source-config Read on the group";
  });
  return translated.filter((each) => commits.has(each));
}

/** Returns the groups that failed. */
export async function commitInSource(
  source: ClusterClient,
  commits: readonly TranslatedOffset[],
): Promise<Finding[]> {
  const blockers: Finding[] = [];
  await forEachGroup(commits, blockers, async (groupId, ofGroup) => {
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
