/** The damage, repairs and last scrub of each broker. */
import type { BrokerStorage } from "../../api/brokers.ts";
import type { CallerContext } from "../caller_context.ts";

export async function readStorage(
  { serviceHost, caller }: CallerContext,
): Promise<BrokerStorage[]> {
  const reports = await serviceHost.reports.storage(caller);
  const canDescribe = serviceHost.describeFilter(caller, "TOPIC");
  return reports.sort(([a], [b]) => a - b).map(([nodeId, { counts, ...report }]) => ({
    nodeId,
    damagedLogs: counts.lost + counts.waiting + counts.repairing + Number(report.isMetadataDamaged),
    damaged: report.damaged.filter(({ topic }) => canDescribe(topic)),
    repairs: report.repaired + report.metadataRepairs,
    isScrubbingEnabled: report.isScrubbingEnabled,
    lastScrub: report.lastScrubMs,
    fullDirectories: [...report.fullDirectories],
    stalledDirectories: [...report.stalledDirectories],
  }));
}
