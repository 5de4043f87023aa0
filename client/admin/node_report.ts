/** Requests a node's report with a DescribeConfigs request (ADR 23). */
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { reportKey } from "../../protocol/node_report.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

const BROKER_RESOURCE = 4;

/** Returns null if the node has no such report for this client. Client errors propagate. */
export async function readNodeReport<T>(
  client: ClusterClient,
  node: Node,
  kind: string,
): Promise<T | null> {
  const key = reportKey(kind);
  const resources = [{
    resourceType: BROKER_RESOURCE,
    resourceName: String(node.id),
    configurationKeys: [key],
  }];
  const { results: [result] } = await client.sendToNode(node, DescribeConfigs, { resources });
  requireNoError(result.errorCode, result.errorMessage);
  const parts = result.configs.filter(({ name }) => name === key);
  return parts.length === 0 ? null : JSON.parse(parts.map(({ value }) => value).join(""));
}
