/** Streams group counts and rebalances, named after Kafka's `group-coordinator-metrics`. */
import type { GroupShard } from "../../../coordinator/group/group_shard.ts";
import { STREAMS_GROUP_STATES } from "../../../coordinator/group/streams/streams_group.ts";
import { forEachInSteps } from "../../../lib/async/pacer.ts";
import { counter, type Family, gauge, labels, rows, single } from "../../../metrics/family.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_group_coordinator_metrics_streams_group";

export const STREAMS_GROUP_METRICS = {
  count: gauge(`${PREFIX}_count`, "Number of streams groups that this node coordinates.", [
    "state",
  ]),
  rebalances: counter(
    `${PREFIX}_rebalance_count_total`,
    "Rebalances of streams groups, except those caused by a member leaving.",
  ),
};

/** Omits the group counts while a coordinator is loading, because they would be too low. */
export async function streamsGroupFamilies({ services: { groups } }: NodeView): Promise<Family[]> {
  const rebalances = single(STREAMS_GROUP_METRICS.rebalances, groups.streamsRebalances);
  const counts = new Map<string, number>();
  const countStates = (shard: GroupShard) =>
    forEachInSteps(shard.groups.all, (group) => {
      if (group.kind !== "streams") return;
      const { stateName } = group;
      counts.set(stateName, (counts.get(stateName) ?? 0) + 1);
    });
  try {
    await groups.readAll(countStates);
  } catch (error) {
    if (error instanceof KafkaError) return [rebalances];
    throw error;
  }
  const byState = rows(
    STREAMS_GROUP_METRICS.count,
    STREAMS_GROUP_STATES,
    (state) => labels({ state }),
    (state) => counts.get(state) ?? 0,
  );
  return [byState, rebalances];
}
