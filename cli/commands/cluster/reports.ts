/** Reads the nodes' reports for `cluster status`, which must also work if some nodes do not respond. */
import { readNodeReport } from "../../../client/admin/node_report.ts";
import type { MonitoredCluster } from "../../../client/availability.ts";
import { ConnectionError, type Node } from "../../../client/cluster.ts";
import { KafkaError } from "../../../protocol/errors.ts";

/** Returns null if the broker is down, denies the request, or is Apache Kafka or an older Takhin. */
export async function readReportIfAvailable<T>(
  { cluster, monitor }: MonitoredCluster,
  node: Node,
  kind: string,
): Promise<T | null> {
  try {
    return await monitor.read(node, () => readNodeReport<T>(cluster, node, kind));
  } catch (error) {
    if (error instanceof KafkaError || error instanceof ConnectionError) return null;
    throw error;
  }
}
