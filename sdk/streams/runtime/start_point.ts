/** Where a task continues: its input offsets and its stream time, which is stored in the offsets' metadata. */
import { committedOffsets, partitionName } from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import type { TaskLayout } from "../cluster/layout.ts";

const NO_STREAM_TIME = -1;

export interface CommittedPoint {
  /** By topic. A partition without a committed offset is omitted. */
  readonly offsets: ReadonlyMap<string, number>;
  readonly streamTime: number;
}

export function encodeMetadata(streamTime: number): string {
  return JSON.stringify({ streamTime });
}

/** A tool that resets offsets writes other metadata, and thereby resets the stream time too. */
function decodeStreamTime(metadata: string): number {
  const match = /^\{"streamTime":(\d{1,16})[,}]/.exec(metadata);
  return match === null ? NO_STREAM_TIME : Number(match[1]);
}

/** Waits until no open transaction has offsets for the task (KIP-447). */
export async function fetchCommitted(
  cluster: ClusterClient,
  groupId: string,
  { sources, partition }: TaskLayout,
): Promise<CommittedPoint> {
  const partitions = sources.map(({ topic }) => ({ topic, partition }));
  const all = await committedOffsets(cluster, groupId, { requireStable: true, partitions });
  const found = sources.flatMap(({ topic }) => all.get(partitionName(topic, partition)) ?? []);
  return {
    offsets: new Map(found.map(({ topic, offset }) => [topic, offset])),
    streamTime: Math.max(
      NO_STREAM_TIME,
      ...found.map(({ metadata }) => decodeStreamTime(metadata)),
    ),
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
