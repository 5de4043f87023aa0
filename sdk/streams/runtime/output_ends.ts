/** Tracks how far a task has written its output topics, for the metadata of its commits. */
import { partitionName } from "../../../client/admin/group_offsets.ts";
import { type StreamsCommit, topicKey } from "../../../protocol/data/streams_commit.ts";
import type { Layout } from "../cluster/layout.ts";
import type { Positions } from "../model/stores.ts";

export type OutputEnds = NonNullable<StreamsCommit["outputs"]>;

/** Returns the ends after a commit that wrote up to `written`. Earlier ends are kept, because compaction removes earlier commits. */
export function advanceOutputEnds(
  previous: OutputEnds,
  topics: readonly string[],
  layout: Layout,
  written: Positions,
): OutputEnds {
  const next: Record<string, number[]> = {};
  for (const topic of topics) {
    const { topicId, partitions } = layout.topics.get(topic)!;
    const key = topicKey(topicId);
    const ends = Array.from(
      { length: partitions },
      (_, i) => written.get(partitionName(topic, i)) ?? previous[key]?.[i] ?? 0,
    );
    if (ends.some((end) => end > 0)) next[key] = ends;
  }
  return next;
}
