/**
 * `api_versions`: compares both brokers' ApiVersions responses (APIs, versions and features)
 * on the client and controller listeners.
 */
import { API_TABLE } from "../../../broker/dispatch/preload_handlers.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import type { Decoded } from "../../../protocol/schema/schema.ts";
import { HOST } from "../../support/processes/ports.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { withPair } from "../pair.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** Versions before 4 omit features whose minimum level is 0 (KAFKA-17492). */
const VERSIONS = [0, 3, 4, 5];

type ApiVersionsResponse = Decoded<typeof ApiVersions.response>;

const names = new Map(API_TABLE.map(({ api }) => [api.key, api.name]));

export async function apiVersions(report: Report): Promise<void> {
  await withPair("api_versions", async ({ kafka, takhin }) => {
    const listeners = {
      client: (node: RunningNode) => node.port,
      controller: (node: RunningNode) => node.site.controllerPort,
    };
    for (const [listener, portOf] of Object.entries(listeners)) {
      for (const version of VERSIONS) {
        const theirs = await requestApiVersions(portOf(kafka), version);
        const ours = await requestApiVersions(portOf(takhin), version);
        const name = `on the ${listener} listener, version ${version}`;
        await report.check(`APIs ${name}`, () => {
          requireSame(apisOf(ours), apisOf(theirs), "APIs");
          return `${ours.apiKeys.length} match`;
        });
        await report.check(`features ${name}`, () => {
          requireSame(featuresOf(ours), featuresOf(theirs), "features");
          requireTrue(
            version < 3 || featuresOf(ours).includes("metadata.version"),
            "metadata.version is missing",
          );
        });
      }
    }
  });
}

async function requestApiVersions(port: number, version: number): Promise<ApiVersionsResponse> {
  const connection = await ClientConnection.connect({ host: HOST, port, clientId: "compat" });
  try {
    const software = { clientSoftwareName: "compat", clientSoftwareVersion: "1" };
    return await connection.request(ApiVersions, version, software);
  } finally {
    connection.close();
  }
}

/** Returns one line for each API. */
function apisOf({ apiKeys }: ApiVersionsResponse): string {
  return apiKeys.toSorted((a, b) => a.apiKey - b.apiKey)
    .map((api) => `${api.apiKey} ${names.get(api.apiKey)} ${api.minVersion}-${api.maxVersion}`)
    .join("\n");
}

function featuresOf(response: ApiVersionsResponse): string {
  return [
    ...response.supportedFeatures.map(({ name, minVersion, maxVersion }) =>
      `${name} supported ${minVersion}-${maxVersion}`
    ),
    ...response.finalizedFeatures.map(({ name, minVersionLevel, maxVersionLevel }) =>
      `${name} finalized ${minVersionLevel}-${maxVersionLevel}`
    ),
  ].sort().join("\n");
}
