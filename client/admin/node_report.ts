/** Requests a node's report with a DescribeConfigs request (ADR 23). */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { reportKey } from "../../protocol/node_report.ts";
import type { ClusterClient, Node } from "../cluster.ts";
import { brokerResource, readConfigs } from "./configs.ts";
import { viaBroker } from "./requests.ts";

/** Returns null if the node has no such report for this client. Client errors propagate. */
export async function readNodeReport<T>(
  client: ClusterClient,
  node: Node,
  kind: string,
): Promise<T | null> {
  const key = reportKey(kind);
  const configs = await readConfigs(viaBroker(client, node), brokerResource(node.id), {
    keys: [key],
  });
  const parts = configs.filter(({ name }) => name === key);
  return parts.length === 0 ? null : parsePlainJson(parts.map(({ value }) => value).join(""));
}
