/**
 * Takhin's extension of ApiVersions, with which a broker requests the time of another (ADR 40).
 * The request has this software name. The response has one finalized feature of the same name,
 * and Unix time in milliseconds as the features' epoch. Earlier versions respond as usual.
 */
import type { ApiVersionsResponse } from "../../protocol/messages/18_api_versions.ts";

const NAME = "takhin-time";

export const TIME_QUERY = { clientSoftwareName: NAME, clientSoftwareVersion: "1" } as const;

export function timeResponse(nowMs: number): ApiVersionsResponse {
  return { finalizedFeaturesEpoch: nowMs, finalizedFeatures: [{ name: NAME }] };
}

/** Returns null if the broker does not support the query. */
export function timeIn(response: ApiVersionsResponse): number | null {
  return response.finalizedFeatures?.[0]?.name === NAME ? response.finalizedFeaturesEpoch! : null;
}
