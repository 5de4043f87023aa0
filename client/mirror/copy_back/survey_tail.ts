/** Compares a partition's later records with the source's, and selects the replica to copy them from. */
import { isClusterError, isCompacted } from "../logs/layout.ts";
import type { Log } from "../logs/scan.ts";
import { OtherReplicaError, SourceTail } from "./source_tail.ts";
import { type Chunk, type Tail, type TailSummary, walkTail } from "./tail.ts";

export interface Survey extends Tail, TailSummary {
  /** The copied records that the source has already deleted or compacted away. */
  readonly uncompared: number;
}

/**
 * Returns the tail with the first of `logs` that continues the source's copy, or throws the first log's error.
 *
 * Replicas compact independently, so each numbers the records differently. A copy must never mix them: it could get a
 * value from one replica, and lack the tombstone that another has already removed.
 */
export async function surveyTail(
  tail: Tail,
  logs: readonly Log[],
  offsets: readonly number[],
  checkMissing: (chunk: Chunk) => void,
): Promise<Survey> {
  const errors: Error[] = [];
  for (const log of logs) {
    const candidate: Tail = { ...tail, local: { ...tail.local, log } };
    const copied = new SourceTail(candidate);
    const visit = (chunk: Chunk): Promise<void> => copied.missingOf(chunk).then(checkMissing);
    try {
      const summary = await walkTail(candidate, offsets, visit);
      if (isCompacted(tail.local.configs)) await copied.requireNoFurtherCopy();
      return { ...candidate, ...summary, uncompared: copied.uncompared };
    } catch (error) {
      // A new copy must start from the leader, the only replica that is known to have suspended compaction.
      const isUnreadableFollower = errors.length > 0 && isClusterError(error);
      if (!(error instanceof OtherReplicaError || isUnreadableFollower)) throw error;
      errors.push(error);
    }
  }
  throw errors[0];
}
