/** Takhin's broker configs for full, stalled and damaged disks. */
import { type ConfigKeys, int, long } from "../define.ts";

export const DISK_CONFIGS = {
  "takhin.log.dir.reserve.bytes": long(-1, {
    doc:
      "Free disk space below which a log directory rejects produce requests, in bytes. -1 uses " +
      "0.1% of the disk, between 256 MiB and 8 GiB, but at most an eighth of it. 0 disables the " +
      "reserve and the ballast file.",
    min: -1,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.log.dir.io.timeout.ms": long(15_000, {
    doc: "How long one fsync, writeback or read may take before the replicas on its disk leave " +
      "the ISR, in milliseconds. The stall is reported after a third of this time.",
    min: 1000,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.log.scrub.bytes.per.second": long(8 * 1024 * 1024, {
    doc: "Rate at which the scrubber verifies the logs of each log directory, in bytes per " +
      "second. 0 disables scrubbing.",
    min: 0,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.log.scrub.interval.ms": int(3_600_000, {
    doc: "Time between the end of one pass of the scrubber and the start of the next, in " +
      "milliseconds.",
    min: 1,
    update: "cluster-wide",
    internal: true,
  }),
} as const satisfies ConfigKeys;
