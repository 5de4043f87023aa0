/** Lists a broker's APIs. Their names need every message definition, so the libraries must not import this. */
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { apiByKey } from "../../protocol/messages/mod.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

export async function supportedApis(
  cluster: ClusterClient,
  node: Node,
): Promise<{ name: string; apiKey: number; minVersion: number; maxVersion: number }[]> {
  const software = { clientSoftwareName: "takhin-cli", clientSoftwareVersion: "1" };
  const { errorCode, apiKeys } = await cluster.sendToNode(node, ApiVersions, software);
  requireNoError(errorCode);
  return apiKeys.map((api) => ({ ...api, name: apiByKey(api.apiKey)?.name ?? "UNKNOWN" }));
}
