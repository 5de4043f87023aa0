/** ApiVersions (18) in every version, with valid and invalid client software names and versions. */
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import { DescribeCluster } from "../../../../protocol/messages/60_describe_cluster.ts";
import type { Target } from "../target.ts";

export async function testApiVersions(target: Target): Promise<void> {
  const names: [label: string, name: string, version: string][] = [
    ["good", "takhin-differential", "1.0.0"],
    ["dots and dashes", "a.b-c9", "v1.2-3.x"],
    ["empty", "", ""],
    ["space in name", "a b", "1"],
    ["leading dash", "-a", "1"],
    ["trailing dot", "a.", "1"],
    ["version with slash", "a", "1/2"],
    ["long", "n".repeat(300), "1"],
    ["one letter", "n", "1"],
  ];
  for (const [label, clientSoftwareName, clientSoftwareVersion] of names) {
    await target.sendAllVersions(label, ApiVersions, { clientSoftwareName, clientSoftwareVersion });
  }
  await testExpectedNode(target);
}

/** From version 5, a client may name the cluster and the node that it expects (KIP-1242). */
async function testExpectedNode(target: Target): Promise<void> {
  const own = (await target.get(DescribeCluster, 0, {})).clusterId;
  for (const [cluster, clusterId] of Object.entries({ own, other: "x", empty: "", no: null })) {
    for (const nodeId of [1, 2, 0, -1, -2]) {
      for (const clientSoftwareName of ["valid", "not valid"]) {
        const label = `${cluster} cluster, node ${nodeId}, name ${clientSoftwareName}`;
        const request = { clientSoftwareName, clientSoftwareVersion: "1", clusterId, nodeId };
        await target.send(label, ApiVersions, 5, request);
      }
    }
  }
}
