/** Computes the total lag of many groups, with batched requests to coordinators and leaders. */
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import type { MonitoredCluster } from "../availability.ts";
import type { ClusterClient, Node } from "../cluster.ts";
import { LATEST } from "../consumer/reader.ts";
import type { GroupListing } from "./all_groups.ts";
import { leaderOffsets, tryBroker } from "./cluster_offsets.ts";
import { committedOffsetsOn, partitionName } from "./group_offsets.ts";
import { shareOffsetsOn } from "./share_groups.ts";

const GROUPS_PER_REQUEST = 200;

export interface GroupLags {
  /** Null for a group without offsets. A group is absent if the lag of any of its partitions is unknown. */
  readonly lags: Map<string, number | null>;
  /** The distinct reasons why groups are absent. */
  readonly problems: Set<string>;
}

/** Committed offsets by `partitionName`. */
type Offsets = ReadonlyMap<string, number>;

class LagCollector implements GroupLags {
  readonly lags = new Map<string, number | null>();
  readonly problems = new Set<string>();
  readonly committed = new Map<string, Offsets>();

  constructor(private readonly cluster: ClusterClient) {}

  /** Records the errors, and returns whether there are none. */
  private isComplete(results: readonly { readonly errorCode: number }[]): boolean {
    const failed = results.filter(({ errorCode }) => errorCode !== ErrorCode.NONE);
    for (const { errorCode } of failed) this.problems.add(errorName(errorCode));
    return failed.length === 0;
  }

  async fetchCommitted(node: Node, groupIds: readonly string[]): Promise<void> {
    for (const group of await committedOffsetsOn(this.cluster, node, groupIds)) {
      if (!this.isComplete([group])) continue;
      const offsets = group.offsets.filter(({ offset }) => offset >= 0)
        .map(({ topic, partition, offset }) => [partitionName(topic, partition), offset] as const);
      this.committed.set(group.groupId, new Map(offsets));
    }
  }

  /** The broker computes the lag of a share group, because it omits acknowledged records. */
  async fetchShareLags(node: Node, groupIds: readonly string[]): Promise<void> {
    for (const { offsets, ...group } of await shareOffsetsOn(this.cluster, node, groupIds)) {
      if (!this.isComplete([group, ...offsets])) continue;
      const lags = offsets.filter(({ startOffset }) => startOffset !== null).map(({ lag }) => lag);
      if (lags.includes(null)) this.problems.add("the broker reported no lag for a share group");
      else this.lags.set(group.groupId, total(lags as number[]));
    }
  }
}

function total(lags: readonly number[]): number | null {
  return lags.length === 0 ? null : lags.reduce((sum, lag) => sum + lag, 0);
}

/** As with Kafka's tools, the lag covers only the topics that the caller may describe. */
export async function groupLags(
  monitored: MonitoredCluster,
  { groups, coordinators }: GroupListing,
): Promise<GroupLags> {
  const collector = new LagCollector(monitored.cluster);
  const { lags, problems, committed } = collector;
  const byNode = Map.groupBy(groups, ({ groupId }) => coordinators.get(groupId)!);
  await Promise.all(Array.from(byNode, async ([node, ofNode]) => {
    for (const [isShare, ofKind] of Map.groupBy(ofNode, ({ type }) => type === "Share")) {
      await tryBroker(monitored, node, problems, async () => {
        for (const ids of chunks(ofKind.map(({ groupId }) => groupId), GROUPS_PER_REQUEST)) {
          await (isShare
            ? collector.fetchShareLags(node, ids)
            : collector.fetchCommitted(node, ids));
        }
      });
    }
  }));
  // The end offsets are read last, so that they are not older than the committed offsets.
  const ends = await endOffsets(
    monitored,
    new Set(committed.values().flatMap((each) => each.keys())),
  );
  for (const problem of ends.problems) problems.add(problem);
  for (const [groupId, offsets] of committed) {
    const existing = [...offsets].filter(([name]) => !ends.deleted.has(name));
    if (!existing.every(([name]) => ends.values.has(name))) continue;
    // An offset can be committed beyond the end, which must not hide the lag of other partitions.
    lags.set(
      groupId,
      total(existing.map(([name, at]) => Math.max(0, ends.values.get(name)! - at))),
    );
  }
  return { lags, problems };
}

async function endOffsets(monitored: MonitoredCluster, names: ReadonlySet<string>) {
  const topicOf = (name: string) => name.slice(0, name.lastIndexOf("-"));
  const { cluster } = monitored;
  const requested = [...new Set(names.values().map(topicOf))];
  const { brokers, topics } = await cluster.withRetries(() => cluster.metadata(requested));
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({
      topic: name!,
      partition: each.partitionIndex,
      leader: each.leaderId,
    }))
  ).filter(({ topic, partition }) => names.has(partitionName(topic, partition)));
  const nodes = brokers.map(({ nodeId: id, host, port }) => ({ id, host, port }));
  const ends = await leaderOffsets(monitored, nodes, partitions, LATEST);
  const deletedTopics = new Set<string>();
  for (const { name, errorCode } of topics) {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) deletedTopics.add(name!);
    else if (errorCode !== ErrorCode.NONE) ends.problems.add(errorName(errorCode));
  }
  return {
    ...ends,
    deleted: new Set(names.values().filter((name) => deletedTopics.has(topicOf(name)))),
  };
}
