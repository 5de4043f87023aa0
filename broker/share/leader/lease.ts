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

const RENEWAL_WAIT_MS_MIN = 500;
const RENEWAL_WAIT_MS_MAX = 10_000;
/** A renewal can need the write in flight and another one. The third is a margin. */
const RENEWAL_WAIT_WRITES = 3;

/**
 * How long a fetch waits for a renewal before it serves its other partitions. A write that ends
 * after this wait has started too early for the next fetch, so the wait must outlast slow writes.
 */
export function renewalWaitMs(lastWriteMs: number): number {
  const waitMs = RENEWAL_WAIT_WRITES * lastWriteMs;
  return Math.min(Math.max(waitMs, RENEWAL_WAIT_MS_MIN), RENEWAL_WAIT_MS_MAX);
}

/** The maximum number of leases that one fetch renews before it acquires. */
export const RENEWALS_MAX = 64;

/** A single broker has neither a predecessor nor a successor. */
export function needsLease(image: MetadataImage): boolean {
  return image.brokers.size > 1;
}
