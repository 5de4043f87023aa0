/** The state of a node's stored data, for `cluster status` and the console. It needs no HTTP listener. */
import type { Services } from "../../broker/dispatch/services.ts";
import type { StorageReport } from "../../services/host/reports.ts";
import { clockFacts, clockProblems } from "./clock_health.ts";
import { diskFacts, diskProblems } from "./disk_health.ts";
import { metadataProblems } from "./metadata_health.ts";
import { repairFacts } from "./repair_health.ts";

export type { StorageReport };

export function storageReport(services: Services): StorageReport {
  const { integrity } = services.raft;
  const disks = diskFacts({ services });
  return {
    ...repairFacts({ services }),
    isMetadataDamaged: integrity.damage !== null,
    metadataRepairs: integrity.repairs,
    fullDirectories: disks.filter(({ isFull }) => isFull).map(({ path }) => path),
    stalledDirectories: disks.filter(({ stalledMs }) => stalledMs !== null).map(({ path }) => path),
    problems: [
      ...metadataProblems(integrity),
      ...diskProblems(disks),
      ...clockProblems(clockFacts({ services })),
    ],
  };
}
