/** Counts a queue's unfinished jobs. A count that lacks a partition is null, never a smaller number. */
import { inFlightRecords } from "../../client/admin/share_in_flight.ts";
import type { MonitoredCluster } from "../../client/availability.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { partitionsOf } from "../../client/consumer/start_offsets.ts";
import { type QueueName, unfinishedJobs } from "../../client/share/unfinished.ts";
import type { InFlightCounts } from "../../protocol/share_report.ts";
import type { JobCounts } from "./api.d.ts";

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0);

export async function countUnfinished(
  cluster: ClusterClient,
  queue: QueueName,
): Promise<number | null> {
  const byPartition = await unfinishedJobs(cluster, queue);
  return byPartition && sum([...byPartition.values()]);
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
): Omit<JobCounts, "delayed" | "overdue"> {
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
