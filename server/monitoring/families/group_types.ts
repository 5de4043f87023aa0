/** Counts and rebalances of share and streams groups, named after Kafka's `group-coordinator-metrics`. */
import { SHARE_GROUP_STATES } from "../../../coordinator/group/share/share_group.ts";
import { STREAMS_GROUP_STATES } from "../../../coordinator/group/streams/streams_group.ts";
import { forEachInSteps, type Steps } from "../../../lib/async/steps.ts";
import { counter, type Family, gauge, labels, rows, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_group_coordinator_metrics";

function groupType(kind: "share" | "streams", states: readonly string[]) {
  return {
    kind,
    states,
    count: gauge(
      `${PREFIX}_${kind}_group_count`,
      `Number of ${kind} groups that this node coordinates.`,
      ["state"],
    ),
    rebalances: counter(
      `${PREFIX}_${kind}_group_rebalance_count_total`,
      `Rebalances of ${kind} groups, except those caused by a member leaving.`,
    ),
  };
}

const TYPES = [groupType("share", SHARE_GROUP_STATES), groupType("streams", STREAMS_GROUP_STATES)];

export const GROUP_TYPE_METRICS = TYPES.flatMap(({ count, rebalances }) => [count, rebalances]);

/** Omits the group counts while a coordinator is loading, because they would be too low. */
export function* groupTypeFamilies({ services: { groups } }: NodeView): Steps<Family[]> {
  const totals = TYPES.map(({ kind, rebalances }) =>
    single(rebalances, groups[`${kind}Rebalances`])
  );
  const { shards, isComplete } = groups.loadedShards;
  if (!isComplete) return totals;
  const counts = new Map<string, number>();
  for (const shard of shards) {
    yield* forEachInSteps(shard.groups.all, (group) => {
      if (group.kind !== "share" && group.kind !== "streams") return;
      const key = `${group.kind} ${group.stateName}`;
      counts.set(key, (counts.get(key) ?? 0) + 1);
    });
  }
  const byState = TYPES.map(({ kind, states, count }) =>
    rows(
      count,
      states,
      (state) => labels({ state }),
      (state) => counts.get(`${kind} ${state}`) ?? 0,
    )
  );
  return [...byState, ...totals];
}
