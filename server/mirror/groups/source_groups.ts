/** Reads the source's groups and offsets. Whatever could not be read is reported, never treated as absent. */
import { listAvailableGroups } from "../../../client/admin/all_groups.ts";
import type { PartitionOffset } from "../../../client/admin/group_offsets.ts";
import { resumeOffset, shareOffsetsOn } from "../../../client/admin/share_groups.ts";
import { coordinatorsUnavailableError } from "../../../client/availability.ts";
import type { ClusterClient, Node } from "../../../client/cluster.ts";
import { UNINITIALIZED_START_OFFSET } from "../../../coordinator/share/persister.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { mapInSteps } from "../../../lib/async/steps.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";

const TOPIC_NAMES_VERSION_MAX = 9;
const NAMED_OFFSETS_PER_REQUEST = 10_000;

/** These group IDs have consecutive hash codes, so they cover an offsets topic with up to 200 partitions. */
const PROBE_IDS = Array.from(
  { length: 200 },
  (_, i) => `takhin-mirror-${String.fromCharCode(0x100 + i)}`,
);

export interface SourceGroup {
  readonly groupId: string;
  readonly isShare: boolean;
  readonly coordinator: Node;
}

export interface SourceOffset extends PartitionOffset {
  readonly metadata: string;
  readonly errorCode: number;
}

export interface GroupOffsets {
  readonly groupId: string;
  readonly errorCode: number;
  readonly offsets: readonly SourceOffset[];
}

interface NamedPartitions {
  readonly name: string;
  readonly partitionIndexes: number[];
}

/** Returns the partitions in which a group may have a pending first commit. */
export type StablePartitions = (group: GroupOffsets) => NamedPartitions[];

interface GroupQuery {
  readonly groupId: string;
  readonly topics: NamedPartitions[] | null;
}

interface Listing {
  readonly groups: readonly SourceGroup[];
  /** Set if groups may be missing. */
  readonly problem: string | null;
}

/** @param localIds The groups here. They show that the source has an offsets topic, even if it lists no group now. */
export async function listSourceGroups(
  source: ClusterClient,
  isFinal: boolean,
  localIds: IteratorObject<string>,
): Promise<Listing> {
  const groups = new Map<string, SourceGroup>();
  let problem: string | null = null;
  const list = async () => {
    const listing = await listAvailableGroups(source, { states: [], types: [] });
    for (const { groupId, type } of listing.groups) {
      const coordinator = listing.coordinators.get(groupId)!;
      groups.set(groupId, { groupId, isShare: type === "Share", coordinator });
    }
    if (listing.unavailableCoordinators.length > 0) {
      problem = coordinatorsUnavailableError(listing.unavailableCoordinators).message;
    }
    return listing;
  };
  const { isVerified } = await list();
  if (isFinal && problem === null) {
    // A tenant may look up only the coordinators of its own groups.
    const unlisted = localIds.filter((id) => !groups.has(id)).take(PROBE_IDS.length).toArray();
    // FindCoordinator would create a missing offsets topic in the source.
    if (!isVerified && (unlisted.length > 0 || groups.size > 0)) {
      problem = await probeCoordinators(source, [...PROBE_IDS, ...unlisted]);
    }
    // Neither coordinator may list a group while it moves between them.
    await list();
  }
  return { groups: [...groups.values()], problem };
}

/** Detects an offline coordinator if the principal may not describe the offsets topic. */
async function probeCoordinators(
  source: ClusterClient,
  coordinatorKeys: string[],
): Promise<string | null> {
  const { coordinators } = await source.request(FindCoordinator, { coordinatorKeys });
  const failed = coordinators.find(({ errorCode }) =>
    errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_AUTHORIZATION_FAILED
  );
  return failed ? `a group coordinator is offline (${errorName(failed.errorCode)})` : null;
}

/** Yields the queries of one request at a time. */
function* namedQueries(
  groups: readonly GroupOffsets[],
  stable: StablePartitions,
): Generator<GroupQuery[]> {
  const queries: GroupQuery[] = [];
  let count = 0;
  for (const group of groups) {
    const topics = stable(group);
    if (topics.length > 0) queries.push({ groupId: group.groupId, topics });
    for (const { partitionIndexes } of topics) count += partitionIndexes.length;
    if (count < NAMED_OFFSETS_PER_REQUEST) continue;
    yield queries.splice(0);
    count = 0;
  }
  if (queries.length > 0) yield queries;
}

/** @param stable Null to accept unstable offsets. */
export async function readCommittedOffsets(
  source: ClusterClient,
  scheduler: Scheduler,
  groups: readonly SourceGroup[],
  stable: StablePartitions | null,
): Promise<GroupOffsets[]> {
  const read = async (queries: GroupQuery[]) => {
    const response = await source.sendToNode(groups[0].coordinator, OffsetFetch, {
      groups: queries,
      requireStable: stable !== null,
    }, TOPIC_NAMES_VERSION_MAX);
    return scheduler.run(mapInSteps(response.groups, ({ groupId, errorCode, topics }) => {
      const offsets = topics.flatMap(({ name: topic, partitions }) =>
        partitions
          .filter((each) => each.committedOffset >= 0 || each.errorCode !== ErrorCode.NONE)
          .map((each) => ({
            topic,
            partition: each.partitionIndex,
            offset: each.committedOffset,
            metadata: each.metadata ?? "",
            errorCode: each.errorCode,
          }))
      );
      return { groupId, errorCode, offsets };
    }));
  };
  const readAll = () => read(groups.map(({ groupId }) => ({ groupId, topics: null })));
  if (stable === null) return await readAll();
  // A request for all offsets omits a partition whose first commit is in an open transaction.
  const unstable = new Map<string, GroupOffsets>();
  for (const queries of namedQueries(await readAll(), stable)) {
    for (const group of await read(queries)) {
      const isPending = group.offsets.some((each) =>
        each.errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT
      );
      if (isPending || group.errorCode !== ErrorCode.NONE) unstable.set(group.groupId, group);
    }
  }
  return (await readAll()).map((group) => unstable.get(group.groupId) ?? group);
}

/** @param endOf Returns an end offset that was read before this call, if any. */
export async function readStartOffsets(
  source: ClusterClient,
  groups: readonly SourceGroup[],
  endOf: (topic: string, partition: number) => number | undefined,
): Promise<GroupOffsets[]> {
  const found = await shareOffsetsOn(
    source,
    groups[0].coordinator,
    groups.map(({ groupId }) => groupId),
  );
  return found.map(({ groupId, errorCode, offsets }) => ({
    groupId,
    errorCode,
    offsets: offsets.map((each) => {
      const { topic, partition, errorCode } = each;
      const offset = resumeOffset(each, endOf(topic, partition)) ?? UNINITIALIZED_START_OFFSET;
      return { topic, partition, offset, metadata: "", errorCode };
    }),
  }));
}
