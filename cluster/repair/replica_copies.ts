/**
 * Fetches the records that a damaged replica lacks from the other replicas, whether they lead or not.
 *
 * The request is a Fetch with `REPAIR_REPLICA_ID`. A response without records has, in place of the
 * last stable offset, the next offset at which that replica may have any.
 */
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import type { Copy } from "../../storage/integrity/repair_segment.ts";
import { faultOf } from "../../storage/recovery/batch_check.ts";
import { VERIFIED_BYTES_MAX } from "../../storage/segment/read_checks.ts";
import type { Partition } from "../replicas/partition.ts";

/** It is authorized like a follower's ID, and earlier versions reject it as not a replica. */
export const REPAIR_REPLICA_ID = 0x7fffffff;

const NO_BATCHES = new Uint8Array(0);

/** One replica's response. */
interface Offer {
  readonly batches: Uint8Array | null;
  readonly nextOffset: number;
  /** Whether its log is intact but has a gap before `nextOffset`, where the local log had none. */
  readonly hasGap?: boolean;
}

export class ReplicaCopies {
  /** The last useful replica comes first, so that a compacted log is copied from a single one. */
  private sources: readonly number[];
  /** Why replicas did not respond, by broker ID. They are not asked again during this repair. */
  readonly failures = new Map<number, string>();
  bytes = 0;
  /** The first offset of records that were given up, because `log repair` removed them elsewhere. */
  acceptedLossAt: number | null = null;

  constructor(
    private readonly partition: Partition,
    nodeId: number,
    private readonly brokers: Pick<PeerConnections, "request">,
  ) {
    const { isr, replicas } = partition.image!;
    this.sources = [...new Set([...isr, ...replicas])].filter((id) => id !== nodeId);
  }

  /** See `FetchCopy`. */
  readonly fetch = async (offset: number, endOffset: number): Promise<Copy> => {
    let nextOffset = endOffset;
    if (endOffset <= this.partition.log.logStartOffset) {
      return { batches: NO_BATCHES, nextOffset, isLost: false };
    }
    let hasGap = false;
    for (const id of this.sources.filter((id) => !this.failures.has(id))) {
      try {
        const offer = await this.request(id, offset, endOffset);
        if (offer.batches !== null) {
          this.sources = [...new Set([id, ...this.sources])];
          this.bytes += offer.batches.length;
          return { ...offer, isLost: false };
        }
        hasGap ||= offer.hasGap === true;
        nextOffset = Math.min(nextOffset, offer.nextOffset);
      } catch (error) {
        this.failures.set(id, error instanceof Error ? error.message : String(error));
      }
    }
    const isLost = this.failures.size === 0;
    if (!isLost || !hasGap) return { batches: null, nextOffset, isLost };
    this.acceptedLossAt ??= offset;
    return { batches: NO_BATCHES, nextOffset, isLost };
  };

  private async request(id: number, offset: number, endOffset: number): Promise<Offer> {
    const { topicId, index: partition, log } = this.partition;
    const fetchOffset = Math.max(offset, log.logStartOffset);
    const partitions = [{ partition, fetchOffset, partitionMaxBytes: VERIFIED_BYTES_MAX }];
    const response = await this.brokers.request(id, Fetch, {
      replicaState: { replicaId: REPAIR_REPLICA_ID, replicaEpoch: -1 },
      topics: [{ topicId, partitions }],
    });
    const data = response.responses.at(0)?.partitions.at(0);
    const errorCode = data?.errorCode ?? response.errorCode;
    if (data === undefined || errorCode !== ErrorCode.NONE) {
      throw new KafkaError(errorName(errorCode));
    }
    const { records, lastStableOffset: resumeOffset, highWatermark } = data;
    if (records === null || records.length === 0) {
      return { batches: null, nextOffset: resumeOffset > fetchOffset ? resumeOffset : endOffset };
    }
    const isInSync = this.partition.image!.isr.includes(id);
    const committedOffset = isInSync ? Math.min(highWatermark, log.highWatermark) : 0;
    return this.usablePart(records, offset, endOffset, committedOffset);
  }

  /** Returns the leading batches that belong in the local log. Throws `CorruptBatchError`. */
  private usablePart(
    records: Uint8Array,
    offset: number,
    endOffset: number,
    committedOffset: number,
  ): Offer {
    const { integrity, config, logStartOffset } = this.partition.log;
    const { contiguousFrom } = integrity!.parts.segments;
    const gapsEnd = config.compact ? Infinity : Math.max(contiguousFrom, logStartOffset);
    const batch = new BatchView(records);
    let nextOffset = offset;
    for (; nextOffset < endOffset && batch.sizeIfComplete() >= 0; batch.moveTo(batch.end)) {
      if (faultOf(batch, nextOffset, { offsetLimit: Infinity }) !== null) break;
      // One leader wrote each epoch, so an offset and an epoch identify a record (KIP-101).
      const isSameLog = batch.lastOffset < committedOffset ||
        integrity!.epochAt(batch.lastOffset) === batch.leaderEpoch ||
        integrity!.epochAt(endOffset) === batch.leaderEpoch;
      if (!isSameLog) break;
      const start = Math.min(batch.baseOffset, endOffset);
      if (start > Math.max(nextOffset, gapsEnd)) {
        if (nextOffset === offset) return { batches: null, nextOffset: start, hasGap: true };
        break;
      }
      nextOffset = start;
      if (batch.nextOffset > endOffset) break;
      nextOffset = batch.nextOffset;
    }
    if (nextOffset === offset) return { batches: null, nextOffset: endOffset };
    return { batches: records.slice(0, batch.at), nextOffset };
  }
}
