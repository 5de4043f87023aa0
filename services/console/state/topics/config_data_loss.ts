/** Estimates the data that a config change makes eligible for deletion. */
import { configDeletions } from "../../../../client/admin/data_loss/config_deletions.ts";
import type { ConfigChange } from "../../api/configs.ts";
import type { DataLoss } from "../../api/data_loss.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import type { Entity } from "../configs.ts";
import { cleanupChanges } from "./cleanup_changes.ts";
import { dataLossOf, topicLogs } from "./data_loss.ts";
import { offsetsAt } from "./topic_offsets.ts";

/** Returns an empty list if the changes, which must be valid, do not make any cleanup stricter. */
export async function configDataLoss(
  context: CallerContext,
  entity: Entity,
  changes: readonly ConfigChange[],
): Promise<DataLoss[]> {
  const changed = await cleanupChanges(context.serviceHost, entity, changes);
  if (changed.length === 0) return [];
  const state = getClusterState(context.serviceHost);
  // A log may have grown beyond the new limit since its size was cached.
  if (changed.some(({ partitions }) => partitions.some((each) => each.retentionBytes < Infinity))) {
    await Promise.all([state.sizes.refreshed(), state.tiered.refreshed()]);
  }
  const byCause = await configDeletions({
    now: state.now,
    logs: (topics) => topicLogs(context, topics),
    offsetsAt: (topics, timestamp) => offsetsAt(state.nodes, topics, timestamp),
  }, changed);
  return await Promise.all(
    Array.from(byCause, ([cause, deletions]) => dataLossOf(context, cause, deletions)),
  );
}
