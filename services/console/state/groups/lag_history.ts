/**
 * How far a group was behind in the last hour, though nobody watched it: its commits are records with their
 * times, and its topics know which offset came next at a time.
 */
import { ascending } from "../../../../client/availability.ts";
import { committedOffsets, type PartitionOffset } from "../../../../client/admin/group_offsets.ts";
import { describeGroup } from "../../../../client/admin/groups.ts";
import { LATEST } from "../../../../client/consumer/reader.ts";
import type { GroupHistory } from "../../api/groups.ts";
import type { By } from "../caller_context.ts";
import { stateOf } from "../cluster_state.ts";
import { type Commit, type Commits, commitsSince } from "./commit_history.ts";
import { fromCoordinator } from "./group_reads.ts";
import { NO_RECORD, type Offsets, offsetsAt } from "../topics/topic_offsets.ts";

const SPAN_MS = 60 * 60 * 1000;

const SAMPLES_MAX = 60;
const SAMPLES_MIN = 12;
/** Offsets that are looked up by their time: of many partitions there are fewer samples. */
const LOOKED_UP_MAX = 6_000;

/** The last one before a time. What comes before the first one is taken to have been there already. */
function committedAt(commits: readonly Commit[], time: number): number | null {
  return (commits.findLast((each) => each.time <= time) ?? commits[0]).offset;
}

/** Where topics ended at a time, by their names. */
export type Ends = ReadonlyMap<string, Offsets>;

/** Records that were not consumed yet; null if a committed offset or an end offset at that time is unknown. */
export function lagAtTime(
  time: number,
  committed: Iterable<readonly [name: string, PartitionOffset]>,
  { since, byPartition }: Commits,
  ends: Ends,
): number | null {
  const first = Math.min(...[...byPartition.values()].map(([{ time }]) => time));
  if (time < since || (byPartition.size > 0 && time < first)) return null;
  let lag = 0;
  for (const [name, { topic, partition, offset }] of committed) {
    const commits = byPartition.get(name);
    const before = commits === undefined ? offset : committedAt(commits, time);
    const end = ends.get(topic)?.[partition];
    if (before === null || end === undefined) continue;
    if (end === null) return null;
    lag += Math.max(0, end - before);
  }
  return lag;
}

export async function groupHistory(by: By, groupId: string): Promise<GroupHistory> {
  const { surface, cluster } = by;
  const { nodes } = stateOf(surface);
  // The group's coordinator refuses who may not see it; a group that there is not has no offsets either.
  const committed = await fromCoordinator(by, groupId, () => committedOffsets(cluster, groupId));
  if (committed.size === 0) await describeGroup(cluster, groupId);
  const now = Math.round(surface.clock.now());
  const names = new Set([...committed.values()].map(({ topic }) => topic));
  const topics = [...names].flatMap((name) => surface.topics.get(name) ?? []);
  const partitions = topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
  const present = await offsetsAt(nodes, topics, LATEST);
  const unavailable = committed.values().filter(({ topic, partition }) =>
    present.get(topic)?.[partition] === null
  );
  const unavailablePartitions = Array.from(
    Map.groupBy(unavailable, ({ topic }) => topic),
    ([topic, own]) => ({ topic, partitions: ascending(own.map(({ partition }) => partition)) }),
  );
  if (partitions === 0 || unavailablePartitions.length > 0) {
    return { samples: [], unavailablePartitions };
  }
  const commits = await commitsSince(by, groupId, now - SPAN_MS);
  const wanted = Math.floor(LOOKED_UP_MAX / partitions);
  const count = Math.max(SAMPLES_MIN, Math.min(SAMPLES_MAX, wanted));
  const samples: GroupHistory["samples"] = [];
  for (let i = 1; i <= count; i++) {
    const timestamp = now - Math.round(SPAN_MS * (count - i) / count);
    const then = i === count ? present : await offsetsAt(nodes, topics, timestamp);
    // Where nothing was written since, the partition ended where it does.
    const ends = new Map(topics.map(({ name }) => {
      const own = present.get(name)!;
      return [
        name,
        then.get(name)!.map((end, partition) => end === NO_RECORD ? own[partition] : end),
      ];
    }));
    const lag = lagAtTime(timestamp, committed, commits, ends);
    if (lag !== null) samples.push({ timestamp, lag });
  }
  return { samples, unavailablePartitions };
}
