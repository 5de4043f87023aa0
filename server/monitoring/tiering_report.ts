/** Builds a node's report on tiered storage, for the console (ADR 23). */
import type { TieringView } from "../../cluster/tiering/tiering.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { StoreRequests, TieredLeader, TieringReport } from "../../services/host.ts";

export function storeRequests({ context: { stats } }: TieringView): StoreRequests[] {
  return [...stats.requests].flatMap(([method, byStatus]) =>
    Array.from(byStatus, ([status, count]) => ({ method, status, count }))
  );
}

export function* tieringReport(tiering: TieringView | null): Steps<TieringReport> {
  if (tiering === null) return { requests: [], leaders: [] };
  const leaders: TieredLeader[] = [];
  for (const tier of tiering.partitions) {
    const { isLeader, topicId, index, log } = tier.partition;
    if (isLeader && log.config.remote !== null) {
      const { remote, uploadLag } = tier.status;
      leaders.push({
        topicId,
        partition: index,
        localStartOffset: log.localStartOffset,
        remote: remote &&
          { bytes: remote.logBytes, storedBytes: remote.storedBytes, endOffset: remote.endOffset },
        uploadLag: uploadLag && { bytes: uploadLag.bytes, ageMs: uploadLag.ageMs },
      });
    }
    yield;
  }
  return { requests: storeRequests(tiering), leaders };
}
