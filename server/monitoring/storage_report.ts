/** The state of a node's stored data, for `cluster status` and the console. It needs no HTTP listener. */
import type { Services } from "../../broker/dispatch/services.ts";
import type { StorageReport } from "../../services/host/reports.ts";
import { clockHealthInput, clockProblems } from "./clock_health.ts";
import { diskHealthInput, diskProblems } from "./disk_health.ts";
import { metadataProblems } from "./metadata_health.ts";
import {
  countFullCopies,
  fullCopyProblems,
  lostStartProblems,
  repairHealthInput,
} from "./repair_health.ts";
import { transactionHealthInput, transactionProblems } from "./transaction_health.ts";

export type { StorageReport };

export function storageReport(services: Services): StorageReport {
  const { integrity } = services.raft;
  const disks = diskHealthInput({ services });
  const repairs = repairHealthInput({ services });
  return {
    ...repairs,
    isMetadataDamaged: integrity.damage !== null,
    metadataRepairs: integrity.repairs,
    fullDirectories: disks.filter(({ isFull }) => isFull).map(({ path }) => path),
    stalledDirectories: disks.filter(({ stalledMs }) => stalledMs !== null).map(({ path }) => path),
    problems: [
      ...metadataProblems(integrity),
      ...lostStartProblems(repairs),
      ...fullCopyProblems(countFullCopies({ services })),
      ...diskProblems(disks),
      ...transactionProblems(transactionHealthInput({ services })),
      ...clockProblems(clockHealthInput({ services })),
    ],
  };
}
