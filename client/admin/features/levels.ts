/** Describes and upgrades feature levels (KIP-584). */
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { UpdateFeatures } from "../../../protocol/messages/57_update_features.ts";
import { type ClusterClient, requireNoError } from "../../cluster.ts";
import { CHANGE_TIMEOUT_MS } from "../requests.ts";

export interface Feature {
  readonly name: string;
  /** The finalized level, or 0 if the feature is disabled. */
  readonly level: number;
  readonly minSupported: number;
  readonly maxSupported: number;
}

/** Returns the features by name, with the ranges that one of the brokers supports. */
export async function describeFeatures(cluster: ClusterClient): Promise<Feature[]> {
  const software = { clientSoftwareName: "takhin", clientSoftwareVersion: "1" };
  const { errorCode, supportedFeatures, finalizedFeatures } = await cluster.request(
    ApiVersions,
    software,
  );
  requireNoError(errorCode);
  return supportedFeatures.map(({ name, minVersion, maxVersion }) => ({
    name,
    level: finalizedFeatures.find((each) => each.name === name)?.maxVersionLevel ?? 0,
    minSupported: minVersion,
    maxSupported: maxVersion,
  })).sort((a, b) => a.name < b.name ? -1 : 1);
}

/** Throws INVALID_UPDATE_VERSION if a node does not support a level. */
export async function upgradeFeatures(
  cluster: ClusterClient,
  changes: readonly { readonly feature: string; readonly to: number }[],
  validateOnly: boolean,
): Promise<void> {
  const response = await cluster.request(UpdateFeatures, {
    timeoutMs: CHANGE_TIMEOUT_MS,
    featureUpdates: changes.map(({ feature, to }) => ({ feature, maxVersionLevel: to })),
    validateOnly,
  });
  for (const { errorCode, errorMessage } of [response, ...response.results]) {
    requireNoError(errorCode, errorMessage);
  }
}
