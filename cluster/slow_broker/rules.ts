/** The rules about slow brokers that the leaders and the controller share (ADR 69). */
import type { PartitionImage } from "../image/metadata_image.ts";

export const DEMOTION_KEY = "takhin.slow.broker.demotion.enable";

/** A wait of this length is reported. Shorter ones are normal. */
export const DELAYED_MS = 300;

/** A wait of this length is late, so the controller looks for the broker that causes it. */
export const LATE_MS = 1_000;

/** A partition counts as being written for this long after a write. */
export const RECENT_WRITE_MS = 10_000;

/** A wait is negligible compared with one that is this many times as long. */
const CONTRAST_MIN = 10;

/** Whether a wait is too short to share its cause with a wait of `longMs`. */
export function isNegligible(waitMs: number, longMs: number): boolean {
  return waitMs < DELAYED_MS || waitMs < longMs / CONTRAST_MIN;
}

/**
 * Whether the ISR is durable enough without a broker, which need not be a member. It must keep
 * `min.insync.replicas` and a majority of the replicas, and must not be reduced to one rack. Replicas
 * that a reassignment is adding do not raise the majority.
 */
export function canSpare(
  { replicas, addingReplicas, isr }: Pick<PartitionImage, "replicas" | "addingReplicas" | "isr">,
  brokerId: number,
  minIsr: number,
  rackOf: (brokerId: number) => string | null,
): boolean {
  const remaining = isr.filter((id) => id !== brokerId);
  const replicationFactor = replicas.length - addingReplicas.length;
  if (remaining.length < minIsr || remaining.length <= replicationFactor / 2) return false;
  const racks = new Set(remaining.map(rackOf));
  // A broker without a rack may be in any of the others.
  racks.delete(null);
  const ownRack = rackOf(brokerId);
  const addsRack = ownRack === null ? racks.size > 0 : !racks.has(ownRack);
  return racks.size > 1 || !addsRack;
}
