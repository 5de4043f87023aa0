/** Where a task continues: its input offsets, and the stream time and changelog offsets in their metadata. */
import {
  committedOffsets,
  confirmedCoordinator,
  partitionName,
} from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import {
  decodeStreamsCommit,
  NO_STREAM_TIME,
  type OrderCommit,
  topicKey,
} from "../../../protocol/data/streams_commit.ts";
import { requireNoGap } from "../cluster/history.ts";
import type { Layout, TaskLayout } from "../cluster/layout.ts";
import type { OutputEnds } from "./output_ends.ts";

export interface CommittedPoint {
  /** By topic. A partition without a committed offset is omitted. */
  readonly offsets: ReadonlyMap<string, number>;
  readonly leaderEpochs: ReadonlyMap<string, number>;
  readonly streamTime: number;
  /** The offset that each changelog had reached at the commit, by `changelogKey`. It may omit any changelog. */
  readonly changelogEnds: ReadonlyMap<string, number>;
  readonly outputEnds: OutputEnds;
  /** By topic. */
  readonly orders: ReadonlyMap<string, OrderCommit | undefined>;
}

export function changelogKey({ topics }: Layout, topic: string): string {
  return topicKey(topics.get(topic)!.topicId);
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
  requireNoGap(groupId, found);
  // A tool that resets offsets writes other metadata, and thereby resets the stream time too.
  const commits = found.map(({ metadata }) => decodeStreamsCommit(metadata));
  const decoded = commits.flatMap((commit) => commit ?? []);
  return {
    offsets: new Map(found.map(({ topic, offset }) => [topic, offset])),
    leaderEpochs: new Map(found.map(({ topic, leaderEpoch }) => [topic, leaderEpoch ?? -1])),
    streamTime: Math.max(NO_STREAM_TIME, ...decoded.map(({ streamTime }) => streamTime)),
    changelogEnds: new Map(decoded.flatMap(({ changelogs = {} }) => Object.entries(changelogs))),
    orders: new Map(found.map(({ topic }, i) => [topic, commits[i]?.order])),
    outputEnds: Object.assign({}, ...decoded.map(({ outputs }) => outputs)),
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
