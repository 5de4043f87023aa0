/**
 * Keeps a deposed leader from delivering records that were acknowledged at its successor.
 *
 * A successor fences the stored state when it loads it, so a committed state write proves that no
 * successor had loaded it when the write started. A leader serves only the fetches that arrive
 * within `LEASE_MS` after the start of such a write, and a successor waits that long before it
 * serves any request. Acknowledgements renew the lease, so a busy leader needs no extra writes.
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";

export const LEASE_MS = 250;

/** How long a leader waits after loading. The margin covers clocks that run at different rates. */
export const TAKEOVER_DELAY_MS = 275;

/** How long a fetch waits for renewals before it serves its other partitions. */
export const RENEWAL_WAIT_MS_MAX = 500;

/** The maximum number of leases that one fetch renews before it acquires. */
export const RENEWALS_MAX = 64;

/** A single broker has neither a predecessor nor a successor. */
export function needsLease(image: MetadataImage): boolean {
  return image.brokers.size > 1;
}
