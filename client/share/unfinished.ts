/** Counts the records of a topic that a share group has not finished. */
import { ErrorCode } from "../../protocol/errors.ts";
import { configValues, groupResource, readConfigs } from "../admin/configs.ts";
import { shareOffsets } from "../admin/share_groups.ts";
import type { ClusterClient } from "../cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../consumer/reader.ts";
import { partitionsOf } from "../consumer/start_offsets.ts";

export interface QueueName {
  readonly topic: string;
  readonly group: string;
}

/** Returns the count of each partition, or null if any is unknown. */
export async function unfinishedJobs(
  cluster: ClusterClient,
  { topic, group }: QueueName,
): Promise<Map<number, number> | null> {
  const partitions = await partitionsOf(cluster, topic);
  const counts = new Map<number, number>();
  for (const each of await shareOffsets(cluster, group)) {
    const { partition, startOffset, lag, errorCode } = each;
    if (each.topic !== topic || (startOffset === null && errorCode === ErrorCode.NONE)) continue;
    if (lag === null) return null;
    counts.set(partition, lag);
  }
  // A group has no lag in a partition until its first fetch has chosen the start offset.
  const unread = partitions.filter((each) => !counts.has(each));
  if (unread.length === 0) return counts;
  const starts = await listOffsets(cluster, topic, unread, EARLIEST);
  const ends = await listOffsets(cluster, topic, unread, LATEST);
  for (const each of unread) counts.set(each, ends.get(each)! - starts.get(each)!);
  if (unread.every((each) => counts.get(each) === 0)) return counts;
  const key = "share.auto.offset.reset";
  const configs = await readConfigs(cluster, groupResource(group), { keys: [key] });
  return configValues(configs)[key] === "earliest" ? counts : null;
}
