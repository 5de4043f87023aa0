/**
 * The positions of share groups. A stored start offset trails the acknowledgements, so the oldest
 * unfinished record, from which time lag is computed, is found in the stored delivery states.
 */
import {
  findShareCoordinators,
  readShareStates,
  type ShareOffset,
  shareOffsetsOn,
  type SharePartition,
  sharePartitionKey,
} from "../../../../client/admin/share_groups.ts";
import { ifAvailable } from "../../../../client/availability.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { firstUnfinished } from "../../../../protocol/share_records/stored_state.ts";
import type { Nodes } from "../nodes.ts";

/** The coordinator queries other brokers for each partition, so requests are kept small. */
const GROUPS_PER_REQUEST = 20;

/** A coordinator retries an unavailable share coordinator for much longer than a list can wait. */
const RESPONSE_MS_MAX = 4_000;

/** The maximum number of states read per call. Time lag is unknown for the other partitions. */
const STATE_READS_MAX = 2_000;

export interface ShareProgress {
  /** Null if the partition is unavailable, or if `isUnread`. */
  readonly lag: number | null;
  /** The group has not fetched from the partition yet, so it has no start offset. */
  readonly isUnread: boolean;
  /** False if the offset is only a lower bound of the first unfinished offset. */
  readonly isOffsetExact: boolean;
}

export interface ShareTopic {
  readonly groupId: string;
  readonly topic: string;
  readonly partitions: readonly number[];
  /** 0 if the start offset is unknown. */
  readonly offsets: readonly number[];
  readonly share: readonly ShareProgress[];
}

/** Returns the first unfinished offsets by `sharePartitionKey`, omitting those that cannot be read. */
async function readFirstUnfinished(
  nodes: Nodes,
  offsets: readonly SharePartition[],
): Promise<Map<string, number>> {
  if (offsets.length === 0) return new Map();
  const byNode = await ifAvailable(findShareCoordinators(nodes.client, offsets));
  const states = await nodes.query(
    byNode ?? new Map<number, SharePartition[]>(),
    STATE_READS_MAX,
    (node, chunk) => readShareStates(nodes.client, node, chunk),
  );
  return new Map(states.map((state) => [sharePartitionKey(state), firstUnfinished(state)]));
}

/**
 * Converts offsets that a coordinator has returned, by group. A list needs exact offsets only for
 * the partitions that have lag.
 */
export async function toShareTopics(
  nodes: Nodes,
  byGroup: ReadonlyMap<string, readonly ShareOffset[]>,
  exactFor: "all" | "lagging",
): Promise<Map<string, ShareTopic[]>> {
  const lagMin = exactFor === "all" ? 0 : 1;
  const started = [...byGroup].flatMap(([groupId, offsets]) =>
    offsets.filter(({ lag }) => lag !== null && lag >= lagMin).map((each) => ({ groupId, ...each }))
  );
  // Partitions with lag come first, because only they have a time lag.
  started.sort((a, b) => Number(b.lag! > 0) - Number(a.lag! > 0));
  const exact = await readFirstUnfinished(nodes, started.slice(0, STATE_READS_MAX));
  const toTopic = (groupId: string, topic: string, offsets: readonly ShareOffset[]): ShareTopic => {
    const firstOffsets = offsets.map((each) => exact.get(sharePartitionKey({ groupId, ...each })));
    return {
      groupId,
      topic,
      partitions: offsets.map(({ partition }) => partition),
      offsets: offsets.map(({ startOffset }, i) => firstOffsets[i] ?? startOffset ?? 0),
      share: offsets.map(({ lag, startOffset, errorCode }, i) => ({
        lag,
        isUnread: startOffset === null && errorCode === ErrorCode.NONE,
        isOffsetExact: firstOffsets[i] !== undefined,
      })),
    };
  };
  return new Map(Array.from(byGroup, ([groupId, offsets]) => [
    groupId,
    Array.from(
      Map.groupBy(offsets, ({ topic }) => topic),
      ([topic, ofTopic]) => toTopic(groupId, topic, ofTopic),
    ),
  ]));
}

/** Omits groups whose coordinator is unavailable, and those beyond `offsetsMax` partitions. */
export async function fetchShareTopics(
  nodes: Nodes,
  groups: readonly { readonly groupId: string; readonly coordinator: number }[],
  offsetsMax: number,
): Promise<Map<string, ShareTopic[]>> {
  const byGroup = new Map<string, ShareOffset[]>();
  const slowNodes = new Set<number>();
  let remaining = offsetsMax;
  const byNode = Map.groupBy(groups, ({ coordinator }) => coordinator);
  await nodes.query(byNode, GROUPS_PER_REQUEST, async (node, chunk) => {
    if (remaining <= 0 || slowNodes.has(node.id)) return [];
    const response = await nodes.readWithin(RESPONSE_MS_MAX, (client) =>
      nodes.withRetries(
        () => shareOffsetsOn(client, node, chunk.map(({ groupId }) => groupId)),
        (groups) => groups.map(({ errorCode }) => errorCode),
      ));
    if (response === null) slowNodes.add(node.id);
    for (const { groupId, errorCode, offsets } of response ?? []) {
      if (errorCode !== ErrorCode.NONE) continue;
      remaining -= offsets.length;
      byGroup.set(groupId, offsets);
    }
    return [];
  });
  return await toShareTopics(nodes, byGroup, "lagging");
}
