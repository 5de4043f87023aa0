/** The lag of a sink whose tasks report none, such as a failed or paused one, from its committed offsets. */
import { sinkGroupId } from "../../../../connect/tasks/task.ts";
import type { ConnectContext } from "../../../connect/core/context.ts";
import type { Connector } from "../../api/connectors.ts";
import { getClusterState } from "../cluster_state.ts";
import { lagOf } from "../groups/group_lags.ts";

/** An unresponsive broker delays the response by at most this long. */
const WAIT_MS_MAX = 1_000;

const lacksLag = ({ type, lagRecords }: Connector) => type === "sink" && lagRecords === null;

/** The lag stays unknown unless every partition of the group's topics has a committed offset and is available. */
export async function withCommittedLag(
  { host, caller }: ConnectContext,
  rows: readonly Connector[],
): Promise<readonly Connector[]> {
  if (!rows.some(lacksLag)) return rows;
  const state = getClusterState(host);
  const [consumers, offsets] = await Promise.all([
    state.consumers.getWithTimeout(WAIT_MS_MAX),
    state.offsets.getWithTimeout(WAIT_MS_MAX),
  ]);
  if (consumers === null || offsets === null) return rows;
  const mayDescribe = host.describeFilter(caller, "TOPIC");
  return rows.map((row) => {
    const committed = lacksLag(row) ? consumers.byGroup.get(sinkGroupId(row.name)) ?? [] : [];
    const isCovered = committed.length > 0 &&
      committed.every(({ topic, partitions }) =>
        mayDescribe(topic) && partitions.length === offsets.get(topic)?.ends.length
      );
    if (!isCovered) return row;
    const { lag, isComplete } = lagOf(committed, host.topics, offsets);
    return isComplete ? { ...row, lagRecords: lag } : row;
  });
}
