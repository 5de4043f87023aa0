/** Where a task continues: its input offsets, and the stream time and changelog offsets in their metadata. */
import { committedOffsets, partitionName } from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import type { Layout, TaskLayout } from "../cluster/layout.ts";
import { confirmedCoordinator } from "./coordinator.ts";

const NO_STREAM_TIME = -1;

/** These keep the metadata below the default of `offset.metadata.max.bytes`, 4,096. */
const CHANGELOGS_MAX = 128;
const CHANGELOG_KEY_CHARACTERS = 8;

export interface CommittedPoint {
  /** By topic. A partition without a committed offset is omitted. */
  readonly offsets: ReadonlyMap<string, number>;
  readonly streamTime: number;
  /** The offset that each changelog had reached at the commit, by `changelogKey`. It may omit any changelog. */
  readonly changelogEnds: ReadonlyMap<string, number>;
}

type Metadata = Omit<CommittedPoint, "offsets">;

/** A prefix of the topic ID is short, and does not match a later topic with the same name. */
export function changelogKey({ topics }: Layout, topic: string): string {
  return topics.get(topic)!.topicId.slice(0, CHANGELOG_KEY_CHARACTERS);
}

export function encodeMetadata({ streamTime, changelogEnds }: Metadata): string {
  if (changelogEnds.size === 0) return JSON.stringify({ streamTime });
  const changelogs = Object.fromEntries([...changelogEnds].slice(0, CHANGELOGS_MAX));
  return JSON.stringify({ streamTime, changelogs });
}

/** A tool that resets offsets writes other metadata, and thereby resets the stream time too. */
function decodeMetadata(metadata: string): Metadata {
  const [, streamTime = NO_STREAM_TIME, changelogs = ""] =
    /^\{"streamTime":(-1|\d{1,16})(?:,"changelogs":\{(.*?)\})?[,}]/.exec(metadata) ?? [];
  const ends = [...changelogs.matchAll(/"([^"]+)":(\d{1,16})/g)];
  return {
    streamTime: Number(streamTime),
    changelogEnds: new Map(ends.map(([, key, offset]) => [key, Number(offset)])),
  };
}

/** Waits until no open transaction has offsets for the task (KIP-447). */
export async function fetchCommitted(
  cluster: ClusterClient,
  groupId: string,
  { sources, partition }: TaskLayout,
): Promise<CommittedPoint> {
  const partitions = sources.map(({ topic }) => ({ topic, partition }));
  const all = await committedOffsets(cluster, groupId, {
    requireStable: true,
    partitions,
    findCoordinator: () => confirmedCoordinator(cluster, groupId),
  });
  const found = sources.flatMap(({ topic }) => all.get(partitionName(topic, partition)) ?? []);
  const decoded = found.map(({ metadata }) => decodeMetadata(metadata));
  return {
    offsets: new Map(found.map(({ topic, offset }) => [topic, offset])),
    streamTime: Math.max(NO_STREAM_TIME, ...decoded.map(({ streamTime }) => streamTime)),
    changelogEnds: new Map(decoded.flatMap(({ changelogEnds }) => [...changelogEnds])),
  };
}

/** Returns the log start offset or the last stable offset. */
export async function initialOffset(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  isLatest: boolean,
): Promise<number> {
  const timestamp = isLatest ? LATEST : EARLIEST;
  return (await listOffsets(cluster, topic, [partition], timestamp, "committed")).get(partition)!;
}
