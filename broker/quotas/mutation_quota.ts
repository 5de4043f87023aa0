/** The controller mutation quota, which limits topic and partition changes (KIP-599). */
import { type MutationQuota, UNLIMITED } from "../../cluster/controller/operation.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";

/**
 * Returns the caller's quota. Before version `strictSince`, changes are never rejected; the client
 * is throttled afterward.
 */
export function mutationQuota(
  { throttle, version }: RequestContext,
  strictSince: number,
): MutationQuota {
  return throttle?.mutationQuota(version, strictSince) ?? UNLIMITED;
}
