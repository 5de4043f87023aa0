/** Broker configs for the metadata log. */
import { type ConfigKeys, int, long, safeToIgnore, string, UNUSED } from "../define.ts";

export const METADATA_CONFIGS = {
  "metadata.log.dir": string(null, {
    doc: "Directory of the metadata log. Defaults to the first log directory.",
    isPath: true,
  }),
  "metadata.log.segment.bytes": int(1_073_741_824, {
    doc: "Maximum size of a metadata log segment, in bytes.",
    min: 8_388_608,
  }),
  "metadata.log.segment.ms": long(604_800_000, {
    doc: "Maximum time before a new metadata log segment is rolled, in milliseconds.",
    min: 1,
  }),
  "metadata.log.max.record.bytes.between.snapshots": long(20_971_520, {
    doc: "Amount of metadata committed since the last snapshot that triggers a new snapshot, in " +
      "bytes.",
    min: 1,
  }),
  "metadata.log.max.snapshot.interval.ms": long(3_600_000, {
    doc: "Maximum time before committed metadata changes are included in a snapshot, in " +
      "milliseconds; 0 disables time-based snapshots.",
    min: 0,
  }),
  "metadata.max.retention.bytes": long(104_857_600, {
    doc:
      "Combined size of the metadata log and its snapshots above which the oldest are deleted, " +
      "in bytes. The latest snapshot is always retained.",
  }),
  "metadata.max.retention.ms": long(604_800_000, {
    doc: "How long metadata log segments and snapshots are retained, in milliseconds. The latest " +
      "snapshot is always retained.",
  }),
  "metadata.max.idle.interval.ms": int(500, {
    doc:
      "Interval at which an idle controller writes a no-op record, in milliseconds; 0 disables " +
      "these records.",
    min: 0,
    ...safeToIgnore(
      "An idle quorum learns the high watermark immediately, so the metadata log needs no " +
        "no-op records.",
    ),
  }),
  "internal.metadata.log.segment.bytes": int(null, {
    doc: "For tests: overrides metadata.log.segment.bytes, in bytes.",
    internal: true,
  }),
  "internal.metadata.max.batch.size.in.bytes": int(8_388_608, {
    doc: "For tests: maximum size of a metadata record batch, in bytes.",
    internal: true,
    ...safeToIgnore(UNUSED.kafkaTests),
  }),
  "internal.metadata.delete.delay.millis": long(60_000, {
    doc:
      "For tests: delay before a deleted metadata snapshot is removed from disk, in milliseconds.",
    internal: true,
  }),
} as const satisfies ConfigKeys;
