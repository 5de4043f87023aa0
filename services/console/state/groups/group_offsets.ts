/** Lists all groups and their committed offsets, with batched requests to each coordinator. */
import type { TopicImage } from "../../../host.ts";
import { committedOffsetsOn } from "../../../../client/admin/group_offsets.ts";
import { listGroupsOn } from "../../../../client/admin/groups.ts";
import { ascending, unavailableCoordinators } from "../../../../client/availability.ts";
import { GROUP_METADATA_TOPIC } from "../../../../config/internal_topics.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import type { Nodes } from "../nodes.ts";
import { fetchShareTopics, type ShareProgress } from "./share_offsets.ts";

/** Sized so that a request takes a few milliseconds to handle. */
const GROUPS_PER_REQUEST = 200;

/**
 * The maximum number of offsets held in memory. No lag is reported for groups beyond this limit.
 */
const OFFSETS_MAX = 1_000_000;

export interface ListedGroup {
  readonly groupId: string;
  readonly type: string;
  readonly protocolType: string;
  readonly state: string;
  readonly coordinator: number;
}

/** A group's committed offsets for one topic. `offsets` is parallel to `partitions`. */
export interface CommittedTopic {
  readonly groupId: string;
  readonly topic: string;
  readonly partitions: readonly number[];
  /** For a share group, the first unfinished offsets, or the stored start offsets if those are unknown. */
  readonly offsets: readonly number[];
  /** If set, only this many offsets are commits. The others are where a sink connector will start. */
  readonly commitCount?: number;
  /** Set only for a share group, whose lag omits finished records. Parallel to `partitions`. */
  readonly share?: readonly ShareProgress[];
}

export interface GroupListing {
  readonly byId: ReadonlyMap<string, ListedGroup>;
  /** Brokers whose groups are missing. */
  readonly unavailableCoordinators: readonly number[];
}

export async function listedGroups(
  nodes: Nodes,
  topics: ReadonlyMap<string, TopicImage>,
): Promise<GroupListing> {
  const responded = new Set<number>();
  const groups = await nodes.queryAll(async (node) => {
    const response = await nodes.withRetries(
      () => listGroupsOn(nodes.client, node),
      ({ errorCode }) => [errorCode],
    );
    if (response.errorCode === ErrorCode.NONE) responded.add(node.id);
    return response.groups.map((group): ListedGroup => ({ ...group, coordinator: node.id }));
  });
  return {
    byId: new Map(groups.map((group) => [group.groupId, group])),
    unavailableCoordinators: unavailableCoordinators(
      topics.get(GROUP_METADATA_TOPIC)?.partitions ?? [],
      responded,
    ),
  };
}

/** Returns the committed offsets by group, omitting groups whose coordinator is unavailable. */
export async function fetchCommittedOffsets(
  nodes: Nodes,
  groups: Iterable<ListedGroup>,
): Promise<Map<string, readonly CommittedTopic[]>> {
  const committed = new Map<string, readonly CommittedTopic[]>();
  let remaining = OFFSETS_MAX;
  const all = [...groups];
  const byNode = Map.groupBy(
    all.filter(({ type }) => type !== "Share"),
    ({ coordinator }) => coordinator,
  );
  await nodes.query(byNode, GROUPS_PER_REQUEST, async (node, chunk) => {
    if (remaining <= 0) return [];
    const results = await nodes.withRetries(
      () => committedOffsetsOn(nodes.client, node, chunk.map(({ groupId }) => groupId)),
      (groups) => groups.map(({ errorCode }) => errorCode),
    );
    for (const { groupId, errorCode, offsets } of results) {
      if (errorCode !== ErrorCode.NONE) continue;
      remaining -= offsets.length;
      const byTopic = Map.groupBy(
        offsets.filter(({ offset }) => offset >= 0),
        (each) => each.topic,
      );
      const topics = Array.from(byTopic, ([topic, ofTopic]) => ({
        groupId,
        topic,
        partitions: ofTopic.map(({ partition }) => partition),
        offsets: ofTopic.map(({ offset }) => offset),
      }));
      committed.set(groupId, topics);
    }
    return [];
  });
  const shareGroups = all.filter(({ type }) => type === "Share");
  for (const [groupId, topics] of await fetchShareTopics(nodes, shareGroups, remaining)) {
    committed.set(groupId, topics);
  }
  return committed;
}

/** The consumer groups of each topic, derived from committed offsets. */
export interface TopicConsumers {
  readonly byGroup: ReadonlyMap<string, readonly CommittedTopic[]>;
  readonly byTopic: ReadonlyMap<string, readonly CommittedTopic[]>;
  /** Brokers whose groups or committed offsets are missing. */
  readonly unavailableCoordinators: readonly number[];
}

export function topicConsumersOf(
  listing: GroupListing,
  byGroup: TopicConsumers["byGroup"],
): TopicConsumers {
  const missing = listing.byId.values().filter(({ groupId }) => !byGroup.has(groupId));
  return {
    byGroup,
    byTopic: Map.groupBy([...byGroup.values()].flat(), ({ topic }) => topic),
    unavailableCoordinators: ascending([
      ...listing.unavailableCoordinators,
      ...missing.map(({ coordinator }) => coordinator),
    ]),
  };
}
