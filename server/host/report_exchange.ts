/** Requests another node's report with a DescribeConfigs request (ADR 23). */
import { type ClusterClient, type Node, requireNoError } from "../../client/cluster.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import type { ReportKind, Reports } from "../../services/host.ts";
import { reportKey } from "../../broker/configs/node_reports.ts";

/**
 * Returns null if the node has no reports because HTTP is disabled on it. Client errors propagate.
 */
export async function requestReport<K extends ReportKind>(
  client: ClusterClient,
  node: Node,
  kind: K,
): Promise<Reports[K] | null> {
  const { results: [{ errorCode, errorMessage, configs }] } = await client.sendToNode(
    node,
    DescribeConfigs,
    {
      resources: [{
        resourceType: ConfigResourceType.BROKER,
        resourceName: String(node.id),
        configurationKeys: [reportKey(kind)],
      }],
    },
  );
  requireNoError(errorCode, errorMessage);
  const parts = configs.filter(({ name }) => name === reportKey(kind));
  return parts.length === 0 ? null : JSON.parse(parts.map(({ value }) => value).join(""));
}
