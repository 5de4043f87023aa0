/** Compares the log ends of replicas when a partition has no leader (ADR 11). */
import type { EpochEnd } from "../replicas/partition_reading.ts";

/**
 * Whether no other log may have a committed record that this one lacks. A log without an epoch is
 * empty, and everything before its end was committed and then deleted: a log that ends earlier lacks
 * those records, whatever its epoch.
 */
export function isLongest(local: EpochEnd, others: readonly EpochEnd[]): boolean {
  const empty = [local, ...others].filter(({ epoch }) => epoch < 0);
  const committed = Math.max(0, ...empty.map(({ endOffset }) => endOffset));
  const isLonger = ({ epoch, endOffset }: EpochEnd) =>
    endOffset >= committed &&
    (epoch === local.epoch ? endOffset > local.endOffset : epoch > local.epoch);
  return local.endOffset >= committed && !others.some(isLonger);
}

/**
 * Whether another log contains every record of the log that ends at `local`. `epochEnd` is where
 * `local.epoch` ends in the other log. One leader wrote all records of an epoch, so two logs that
 * share an epoch are identical up to the earlier of its two ends (KIP-101).
 */
export function contains(epochEnd: EpochEnd, local: EpochEnd): boolean {
  return (local.epoch < 0 || epochEnd.epoch === local.epoch) &&
    epochEnd.endOffset >= local.endOffset;
}

/** Sorts the most recent log first. */
export function compareByRecency(a: EpochEnd, b: EpochEnd): number {
  return b.epoch - a.epoch || b.endOffset - a.endOffset;
}
