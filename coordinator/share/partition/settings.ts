/** The group configs that a share-partition applies. They can change at any time. */
import { backoffMs } from "../../../lib/async/backoff.ts";

export interface ShareSettings {
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  /** The size of the in-flight window (`share.partition.max.record.locks`). */
  readonly recordLocksMax: number;
  readonly isRenewEnabled: boolean;
  /** The delay before the second delivery; 0 disables retry backoff. */
  readonly retryBackoffMs: number;
  readonly retryBackoffMsMax: number;
}

/** Returns how long a record waits after its delivery number `deliveryCount` has failed. */
export function retryDelayMs(settings: ShareSettings, deliveryCount: number): number {
  return backoffMs(deliveryCount - 1, settings.retryBackoffMs, settings.retryBackoffMsMax);
}
