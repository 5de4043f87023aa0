/** Interprets a leader's report, in the same way for `mirror status`, the metrics and `/health`. */
import type { MirrorPartitionReport } from "../../../protocol/mirror_report.ts";

/** A lag is unknown if the source's end offset is older than this. */
const LAG_AGE_MS_MAX = 15_000;

/** A partition is stalled after this time without a response from the source. */
const CONTACT_AGE_MS_MAX = 30_000;

/** Returns why the copy is not advancing, or null. */
export function stallReason({ problem, sourceAgeMs }: MirrorPartitionReport): string | null {
  if (problem !== null || sourceAgeMs === null || sourceAgeMs <= CONTACT_AGE_MS_MAX) return problem;
  return `the source has not responded for over ${CONTACT_AGE_MS_MAX / 1000} s; ` +
    "check its brokers and the network";
}

/** Returns the number of the source's offsets that are not yet committed here, or null if it is unknown. */
export function partitionLag(report: MirrorPartitionReport): number | null {
  const { sourceEndOffset, sourceAgeMs, highWatermark, isCompared, problem } = report;
  if (sourceEndOffset === null || sourceAgeMs === null || sourceAgeMs > LAG_AGE_MS_MAX) return null;
  const lag = sourceEndOffset - highWatermark;
  // Equal offsets prove nothing before the logs have been compared, or while requests fail.
  return lag > 0 || (lag === 0 && isCompared && problem === null) ? lag : null;
}

/** Returns null if any of the lags is unknown. */
export function totalLag(lags: Iterable<number | null>): number | null {
  let total = 0;
  for (const lag of lags) {
    if (lag === null) return null;
    total += lag;
  }
  return total;
}
