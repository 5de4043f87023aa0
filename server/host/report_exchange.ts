/** Requests another node's report, typed by its kind (ADR 23). */
import { readNodeReport } from "../../client/admin/node_report.ts";
import type { ClusterClient, Node } from "../../client/cluster.ts";
import type { ReportKind, Reports } from "../../services/host.ts";

/** Returns null if the node has no reports because HTTP is disabled on it. Client errors propagate. */
export function requestReport<K extends ReportKind>(
  client: ClusterClient,
  node: Node,
  kind: K,
): Promise<Reports[K] | null> {
  return readNodeReport(client, node, kind);
}
