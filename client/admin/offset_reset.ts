/** Plans the reset of a group's offsets. `resetGroupOffsets` applies a plan. */
import { KafkaError } from "../../protocol/errors.ts";
import { type MonitoredCluster, requireOffsets } from "../availability.ts";
import type { TopicPartition } from "../consumer/fetch.ts";
import { EARLIEST, LATEST } from "../consumer/reader.ts";
import type { GroupOffset } from "./any_group.ts";
import { findLeaders, leaderOffsets } from "./cluster_offsets.ts";
import { comparePartitions, partitionName, type PartitionOffset } from "./group_offsets.ts";

export type ResetTarget =
  | { readonly to: "earliest" | "latest" }
  | { readonly to: "time"; readonly timestamp: number }
  | { readonly to: "shift"; readonly by: number }
  | { readonly to: "offset"; readonly offset: number };

export interface ResetRequest extends TopicPartition {
  readonly target: ResetTarget;
}

export interface OffsetReset extends PartitionOffset {
  readonly before: number | null;
  /** The target before it was clamped to the log. Null for a time after the last record, which selects `end`. */
  readonly requested: number | null;
  readonly end: number;
}

export class ShiftWithoutOffsetError extends KafkaError {
  constructor(readonly partitionName: string) {
    super(
      "INVALID_REQUEST",
      `Cannot shift ${partitionName}: the group has no committed offset for it. Select only ` +
        "partitions with committed offsets",
    );
  }
}

/** Returns the resets sorted by partition. Throws `KafkaError` if any partition is missing or unavailable. */
export async function planOffsetResets(
  monitored: MonitoredCluster,
  requests: readonly ResetRequest[],
  committed: ReadonlyMap<string, GroupOffset>,
): Promise<OffsetReset[]> {
  const sorted = requests.toSorted(comparePartitions);
  const nameOf = ({ topic, partition }: TopicPartition) => partitionName(topic, partition);
  const { nodes, partitions } = await findLeaders(monitored.cluster, new Set(sorted.map(nameOf)));
  const lookups = new Map<number, ReadonlyMap<string, number>>();
  // The end is read before any time, so that a record that arrives in between is not skipped.
  const times = sorted.flatMap(({ target }) => target.to === "time" ? target.timestamp : []);
  for (const timestamp of new Set([EARLIEST, LATEST, ...times])) {
    const { values } = await leaderOffsets(monitored, nodes, partitions, timestamp);
    // A lookup by topic follows a leader that has moved, or throws the reason for the missing offset.
    const missing = sorted.filter((each) => !values.has(nameOf(each)));
    for (const [topic, ofTopic] of Map.groupBy(missing, ({ topic }) => topic)) {
      await monitored.cluster.topic(topic); // Throws if the topic does not exist.
      const indexes = ofTopic.map(({ partition }) => partition);
      const found = await requireOffsets(monitored, topic, indexes, timestamp);
      for (const [partition, offset] of found) values.set(partitionName(topic, partition), offset);
    }
    lookups.set(timestamp, values);
  }
  return sorted.map((request) => {
    const { topic, partition } = request;
    const offsetAt = (timestamp: number) => lookups.get(timestamp)!.get(nameOf(request))!;
    const before = committed.get(nameOf(request))?.offset ?? null;
    const requested = requestedOffset(request, before, offsetAt);
    const end = offsetAt(LATEST);
    const offset = Math.min(end, Math.max(offsetAt(EARLIEST), requested ?? end));
    return { topic, partition, before, offset, requested, end };
  });
}

function requestedOffset(
  { topic, partition, target }: ResetRequest,
  before: number | null,
  offsetAt: (timestamp: number) => number,
): number | null {
  switch (target.to) {
    case "earliest":
      return offsetAt(EARLIEST);
    case "latest":
      return offsetAt(LATEST);
    case "offset":
      return target.offset;
    case "time":
      return offsetAt(target.timestamp) < 0 ? null : offsetAt(target.timestamp);
    case "shift":
      if (before === null) throw new ShiftWithoutOffsetError(partitionName(topic, partition));
      return before + target.by;
  }
}
