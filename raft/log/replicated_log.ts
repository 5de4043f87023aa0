/**
 * The metadata log with its derived state: the voter history and the batches to deliver to
 * listeners. All log changes go through this class so that the three stay consistent.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import type { VotersRecord } from "../../protocol/control_records/voters.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import type { ReplicaKey } from "../consensus/messages.ts";
import { leaderChangeBatch, votersBatch } from "./control_batch.ts";
import type { ListenerDelivery } from "./listener_delivery.ts";
import type { RestoredSnapshot } from "./log_start.ts";
import type { VoterHistory } from "./voter_history.ts";
import { committedBatch } from "../raft_listener.ts";
import type { RaftLog } from "./raft_log.ts";
import type { CopiedSnapshot } from "../transport/snapshot_exchange.ts";

export interface LeaderChange {
  readonly leaderId: number;
  readonly epoch: number;
  readonly voters: readonly ReplicaKey[];
  readonly grantingVoters: readonly ReplicaKey[];
}

/** The kraft.version at which the voter set is stored in the log (KIP-853). */
const DYNAMIC_VOTERS = 1;

export class ReplicatedLog {
  /** Whether the log has ever contained records other than control records. */
  hasRecords = false;

  /** @param onFirstRecords Called with the first batch or snapshot that sets `hasRecords`. */
  constructor(
    readonly raftLog: RaftLog,
    readonly history: VoterHistory,
    readonly delivery: ListenerDelivery,
    private readonly onFirstRecords: (values: readonly Uint8Array[]) => void = () => {},
  ) {}

  get endOffset(): number {
    return this.raftLog.endOffset;
  }

  /** Rebuilds the derived state from the restored snapshot and the log after it. */
  replay(restored: RestoredSnapshot | null): void {
    if (restored !== null) this.history.restart(restored.id.endOffset - 1, restored.quorum);
    if (restored !== null && restored.id.endOffset > 0) this.trackRecords(restored.values);
    for (const batch of this.raftLog.undeliveredBatches) this.trackBatch(batch);
  }

  private trackRecords(values: readonly Uint8Array[]): void {
    if (!this.hasRecords) this.onFirstRecords(values);
    this.hasRecords = true;
  }

  private trackBatch(batch: BatchView): void {
    if (!batch.isControl) {
      const appended = committedBatch(batch);
      this.trackRecords(appended.values);
      return this.delivery.onAppended(appended);
    }
    for (const { offset, key, value } of readRecords(batch)) {
      this.history.applyControlRecord(offset, key![3], value!);
    }
  }

  /** Appends records as one batch on the leader. Returns the last offset. */
  append(values: readonly Uint8Array[], epoch: number, timestampMs: number): number {
    const baseOffset = this.endOffset;
    const batch = buildBatch(values.map((value) => ({ value, timestamp: timestampMs })), {
      baseOffset,
      leaderEpoch: epoch,
    });
    this.raftLog.append(batch);
    const lastOffset = baseOffset + values.length - 1;
    const sizeBytes = batch.length;
    this.trackRecords(values);
    this.delivery.onAppended({ baseOffset, lastOffset, epoch, values, sizeBytes, timestampMs });
    return lastOffset;
  }

  /** Appends the LeaderChange record that starts this node's epoch. */
  appendLeaderChange(change: LeaderChange, timestamp: number): void {
    const { leaderId, epoch, voters, grantingVoters } = change;
    const batchHeader = { baseOffset: this.endOffset, leaderEpoch: epoch, timestamp };
    const ids = (keys: readonly ReplicaKey[]) => keys.map(({ id }) => id);
    this.raftLog.append(leaderChangeBatch(leaderId, ids(voters), batchHeader, ids(grantingVoters)));
  }

  /** Appends a new voter set on the leader. Returns the last offset. */
  appendVoters(voters: VotersRecord["voters"], epoch: number, timestamp: number): number {
    const batchHeader = { baseOffset: this.endOffset, leaderEpoch: epoch, timestamp };
    const level = this.history.latest.kraftVersion < DYNAMIC_VOTERS ? DYNAMIC_VOTERS : null;
    const bytes = votersBatch(voters, level, batchHeader);
    this.raftLog.append(bytes);
    for (const batch of batchesOf(bytes)) this.trackBatch(batch);
    return this.endOffset - 1;
  }

  /**
   * Appends fetched batches up to the first that is invalid or out of sequence. Returns the problem
   * with that batch, or null.
   */
  appendFetched(bytes: Uint8Array, offsetLimit = Infinity): string | null {
    for (const batch of batchesOf(bytes)) {
      if (this.endOffset >= offsetLimit) break;
      if (!batch.isValid) return `the batch at offset ${batch.baseOffset} has an invalid CRC`;
      if (batch.baseOffset !== this.endOffset) {
        return `offset ${batch.baseOffset} does not follow ${this.endOffset - 1}`;
      }
      if (batch.leaderEpoch < this.raftLog.lastEpoch) {
        return `the batch at offset ${batch.baseOffset} has the earlier epoch ${batch.leaderEpoch}`;
      }
      this.raftLog.append(batch.bytes.subarray(batch.at, batch.end));
      this.trackBatch(batch);
    }
    return null;
  }

  /**
   * Fills a gap with another replica's batches, and continues with this replica's quarantined ones.
   * Those take precedence, because the other log may diverge after the gap.
   */
  appendRepaired(bytes: Uint8Array): string | null {
    if (bytes.length === 0) return null;
    const problem = this.appendFetched(bytes, this.raftLog.health.nextKeptOffset(this.endOffset));
    this.appendKept();
    return problem;
  }

  appendKept(): void {
    const { health, end } = this.raftLog;
    for (const batch of health.keptBatches(end)) this.appendFetched(batch.bytes);
  }

  /** Truncates the log, and resolves once that is durable. */
  truncate(endOffset: number): Promise<void> {
    this.history.truncate(endOffset);
    this.delivery.onTruncated(endOffset);
    return this.raftLog.truncate(endOffset);
  }

  /** Replaces the log with a snapshot from the leader. */
  async restartFrom({ snapshot, install }: CopiedSnapshot): Promise<void> {
    await this.raftLog.restartFrom(snapshot.id, install);
    this.trackRecords(snapshot.values);
    this.history.restart(snapshot.id.endOffset - 1, snapshot.quorum);
    this.delivery.onTruncated(0);
    this.delivery.deliverSnapshot(snapshot);
  }
}
