/** Collects the mirror reports of all live brokers. */
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MirrorPartitionReport, MirrorReport } from "../../protocol/mirror_report.ts";
import { readNodeReport } from "../admin/node_report.ts";
import { type ClusterClient, ConnectionError, type Node } from "../cluster.ts";

/** A hung broker delays the reports of the other brokers by at most this time. */
const REPORT_TIMEOUT_MS = 5_000;

export interface BrokerReport {
  readonly id: number;
  readonly report: MirrorReport | null;
  /** Why `report` is null. */
  readonly problem: string | null;
  /** Whether the broker responded without a report, which a retry does not change. */
  readonly isUnsupported: boolean;
}

export interface LeaderReport extends MirrorPartitionReport {
  readonly brokerId: number;
  /** The revision of the topic's state that the leader has applied. */
  readonly revision: number;
}

async function readReport(client: ClusterClient, node: Node): Promise<BrokerReport> {
  const { id } = node;
  const missing = (problem: string, isUnsupported = false): BrokerReport => (
    { id, report: null, problem: `broker ${id} ${problem}`, isUnsupported }
  );
  const read = async (): Promise<BrokerReport> => {
    try {
      const report = await readNodeReport<MirrorReport>(client, node, "mirror");
      if (report !== null) return { id, report, problem: null, isUnsupported: false };
      return missing("does not support mirroring; it must run a current version of Takhin", true);
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof ConnectionError)) throw error;
      return missing(`did not return its mirror status: ${error.message}`);
    }
  };
  return await awaitWithTimeout(client.clock, REPORT_TIMEOUT_MS, read()) ??
    missing(`did not respond within ${REPORT_TIMEOUT_MS / 1000} s`);
}

/** Returns one entry per live broker. Throws only if the brokers cannot be listed. */
export async function readMirrorReports(client: ClusterClient): Promise<BrokerReport[]> {
  const nodes = await client.withRetries(() => client.nodes());
  return await Promise.all(nodes.map((node) => readReport(client, node)));
}

/** Indexes the reports by topic and partition. If two brokers report a partition, the newer leader applies. */
export function leaderReports(
  brokers: readonly BrokerReport[],
): Map<string, Map<number, LeaderReport>> {
  const topics = new Map<string, Map<number, LeaderReport>>();
  for (const { id: brokerId, report } of brokers) {
    for (const { name, revision, partitions } of report?.topics ?? []) {
      const leaders = topics.get(name) ?? new Map<number, LeaderReport>();
      topics.set(name, leaders);
      for (const each of partitions) {
        const other = leaders.get(each.partition);
        const isNewer = other === undefined ||
          (revision - other.revision || each.leaderEpoch - other.leaderEpoch) > 0;
        if (isNewer) leaders.set(each.partition, { ...each, brokerId, revision });
      }
    }
  }
  return topics;
}
