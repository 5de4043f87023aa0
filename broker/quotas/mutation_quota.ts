/** The quota that changes to topics and partitions are held against (KIP-599). */
import { type MutationQuota, UNLIMITED } from "../../cluster/controller/operation.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";

/** That of whoever asks; up to `strictSince` nothing is refused, and the client waits afterwards. */
export function mutationQuota(
  { throttle, version }: RequestContext,
  strictSince: number,
): MutationQuota {
  return throttle?.mutationQuota(version, strictSince) ?? UNLIMITED;
}
