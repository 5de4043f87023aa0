/** Metrics of full and stalled disks. */
import {
  counter,
  type Descriptor,
  type Family,
  gauge,
  labels,
  rows,
} from "../../../metrics/family.ts";
import type { Disk } from "../../../storage/space/disks.ts";
import type { NodeView } from "../node_view.ts";

export const DISK_METRICS = {
  isFull: gauge(
    "takhin_log_directory_full",
    "1 if the directory rejects produce requests for lack of space.",
    ["logDirectory"],
  ),
  reserve: gauge(
    "takhin_log_directory_reserve_bytes",
    "Free space below which the directory is full.",
    ["logDirectory"],
  ),
  ballast: gauge(
    "takhin_log_directory_ballast_bytes",
    "Space that the node can release if the disk has none left.",
    ["logDirectory"],
  ),
  rejected: counter(
    "takhin_log_directory_rejected_batches_total",
    "Produced batches that were rejected for lack of space.",
    ["logDirectory"],
  ),
  stalled: gauge(
    "takhin_log_directory_stalled_seconds",
    "Duration of a stalled I/O call that is pending or has recently blocked the node, and otherwise 0.",
    ["logDirectory"],
  ),
};

export function diskFamilies({ services: { logs } }: NodeView): Family[] {
  const disks = logs.io.disks?.all.filter(({ space }) => space.isWritable()) ?? [];
  const metric = (descriptor: Descriptor, valueOf: (disk: Disk) => number): Family =>
    rows(descriptor, disks, ({ space }) => labels({ logDirectory: space.path }), valueOf);
  return [
    metric(DISK_METRICS.isFull, ({ space }) => Number(space.isFull)),
    metric(DISK_METRICS.reserve, ({ space }) => space.reserveBytes),
    metric(DISK_METRICS.ballast, ({ space }) => space.spare.ballast.bytes),
    metric(DISK_METRICS.rejected, ({ space }) => space.rejectedBatches),
    metric(
      DISK_METRICS.stalled,
      ({ watchdog }) => (watchdog.isStalled ? watchdog.pendingMs : watchdog.blockedMs ?? 0) / 1000,
    ),
  ];
}
