/** Counts a queue's unfinished jobs. A count that lacks a partition is null, never a smaller number. */
import { configValues, groupResource, readConfigs } from "../../client/admin/configs.ts";
import { shareOffsets } from "../../client/admin/share_groups.ts";
import { inFlightRecords } from "../../client/admin/share_in_flight.ts";
import type { MonitoredCluster } from "../../client/availability.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { partitionsOf } from "../../client/consumer/start_offsets.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { InFlightCounts } from "../../protocol/share_report.ts";
import type { JobCounts } from "./api.d.ts";
import { OFFSET_RESET, type QueueName } from "./policy.ts";

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0);

/** A group has no lag in a partition until its first fetch has chosen the start offset. */
async function countUnread(
  cluster: ClusterClient,
  { topic, group }: QueueName,
  partitions: readonly number[],
): Promise<number | null> {
  if (partitions.length === 0) return 0;
  const starts = await listOffsets(cluster, topic, partitions, EARLIEST);
  const ends = await listOffsets(cluster, topic, partitions, LATEST);
  const stored = sum(partitions.map((each) => ends.get(each)! - starts.get(each)!));
  if (stored === 0) return 0;
  const configs = await readConfigs(cluster, groupResource(group), { keys: [OFFSET_RESET] });
  return configValues(configs)[OFFSET_RESET] === "earliest" ? stored : null;
}

export async function countUnfinished(
  cluster: ClusterClient,
  queue: QueueName,
): Promise<number | null> {
  const partitions = await partitionsOf(cluster, queue.topic);
  const unread = new Set(partitions);
  let total = 0;
  for (
    const { topic, partition, startOffset, lag, errorCode } of await shareOffsets(
      cluster,
      queue.group,
    )
  ) {
    if (topic !== queue.topic || (startOffset === null && errorCode === ErrorCode.NONE)) continue;
    if (lag === null) return null;
    total += lag;
    unread.delete(partition);
  }
  const rest = await countUnread(cluster, queue, [...unread]);
  return rest === null ? null : total + rest;
}

/** Returns null unless every leader reported its counts. */
export async function readInFlight(
  monitored: MonitoredCluster,
  { topic, group }: QueueName,
): Promise<InFlightCounts[] | null> {
  const partitions = (await partitionsOf(monitored.cluster, topic)).map((partition) => ({
    topic,
    partition,
  }));
  const { counts } = await inFlightRecords(monitored, group, partitions);
  return counts.size === partitions.length ? [...counts.values()] : null;
}

export function toJobCounts(
  unfinished: number | null,
  inFlight: readonly InFlightCounts[] | null,
  deadLetters: number | null,
): Omit<JobCounts, "delayed"> {
  if (inFlight === null) {
    return { unfinished, waiting: null, active: null, retrying: null, deadLetters };
  }
  const total = (state: keyof InFlightCounts) => sum(inFlight.map((each) => each[state]));
  const [active, retrying] = [total("acquired"), total("available")];
  const delivered = active + retrying + total("archiving");
  // The lag and the in-flight records are read at different times.
  const waiting = unfinished === null ? null : Math.max(0, unfinished - delivered);
  return { unfinished, waiting, active, retrying, deadLetters };
}
