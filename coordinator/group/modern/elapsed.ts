/**
 * Returns the time since a stored timestamp, for work that is harmless if it runs early. A timestamp
 * in the future counts as infinitely old: the clock was set back, or the previous coordinator's was ahead.
 */
export function elapsedSince(timestampMs: number, nowMs: number): number {
  return timestampMs > nowMs ? Infinity : nowMs - timestampMs;
}
