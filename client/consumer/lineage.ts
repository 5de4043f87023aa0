/**
 * Identifies the log that a position belongs to. Each fetch carries the epoch of the last consumed batch, so the
 * leader detects truncation (KIP-320) in the same step as it reads, without an OffsetForLeaderEpoch request.
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import type { TopicMetadata } from "../cluster.ts";
import type { FetchEpochs, FetchPosition } from "./fetch.ts";

export interface Lineage {
  readonly topicId?: string;
  /** The leader epoch of the record before the position. */
  readonly leaderEpoch?: number;
  /** The first offset that was consumed in that epoch. */
  readonly epochStartOffset?: number;
}

/** A position that the leader's log does not have. */
export interface InvalidPosition extends FetchPosition, Lineage {
  /** The first offset at which the leader's log may differ from the consumed records. */
  readonly divergedAt?: number;
  /** The leader's last epoch before the divergence. */
  readonly commonEpoch?: number;
  readonly hasOtherTopicId?: boolean;
}

/** Returns the lineage after the records from `offset` to `nextOffset` have been consumed. */
export function advanceLineage(
  lineage: Lineage,
  bytes: Uint8Array,
  offset: number,
  nextOffset: number,
): Lineage {
  if (nextOffset <= offset) return lineage;
  let { leaderEpoch, epochStartOffset = offset } = lineage;
  for (const batch of batchesOf(bytes)) {
    if (batch.baseOffset >= nextOffset) break;
    if (batch.leaderEpoch !== leaderEpoch) epochStartOffset = Math.max(offset, batch.baseOffset);
    leaderEpoch = batch.leaderEpoch;
  }
  return { topicId: lineage.topicId, leaderEpoch, epochStartOffset };
}

/** If the leader lacks the consumed epoch, it lacks all of that epoch's records, however long its log is. */
export function divergenceOffset(
  { leaderEpoch = -1, epochStartOffset = Infinity }: Lineage,
  { epoch, endOffset }: { readonly epoch: number; readonly endOffset: number },
): number {
  return epoch < leaderEpoch ? Math.min(endOffset, epochStartOffset) : endOffset;
}

export function fetchEpochs(
  lineage: Lineage,
  { topicId, partitions }: TopicMetadata,
  partition: number,
): FetchEpochs {
  // A cluster without topic IDs may not support Fetch version 12 either.
  if (topicId === ZERO_UUID) return {};
  const current = partitions[partition]?.partitionIndex === partition
    ? partitions[partition]
    : partitions.find(({ partitionIndex }) => partitionIndex === partition);
  return { currentLeaderEpoch: current?.leaderEpoch, lastFetchedEpoch: lineage.leaderEpoch };
}
