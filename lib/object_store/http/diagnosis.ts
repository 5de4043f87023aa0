/** What an error response means for the caller, in the cases that all services share. */
import type { StoreFailure } from "../object_store.ts";

export interface Diagnosis {
  readonly failure: StoreFailure;
  /** Names the fix, if there is one. */
  readonly problem: string;
}

export const misconfigured = (problem: string): Diagnosis => ({
  failure: "misconfigured",
  problem,
});

export const unavailable = (problem: string): Diagnosis => ({ failure: "unavailable", problem });

export const OVERLOADED = unavailable("the server is unavailable or overloaded");
export const CORRUPTED_IN_TRANSIT = unavailable("the data was corrupted in transit");
export const SKEWED_CLOCK = "this machine's clock differs from the server's; synchronize it by NTP";

/** Client errors that a retry can resolve. */
const RETRIABLE_STATUSES = [408, 409, 429, 499];

export function isRetriableStatus(status: number): boolean {
  return status >= 500 || RETRIABLE_STATUSES.includes(status);
}

/**
 * Diagnoses a response that the service's own codes do not explain.
 * @param api Such as "an S3 API".
 * @param isFromApi Whether the response has the service's error format.
 */
export function diagnoseStatus(status: number, api: string, isFromApi: boolean): Diagnosis {
  if (status === 407) return misconfigured("the proxy requires authentication; check HTTP_PROXY");
  if (isRetriableStatus(status)) return OVERLOADED;
  if (isFromApi) return misconfigured("the server rejected the request");
  return misconfigured(`the response is not from ${api}; check the endpoint`);
}
