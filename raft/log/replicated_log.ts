/**
 * The metadata log of a member with what follows from its records: who votes, and what listeners are to be
 * told. Whatever changes the log goes through here, so that they change together.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import type { VotersRecord } from "../../protocol/control_records/voters.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import type { ReplicaKey } from "../consensus/messages.ts";
import { leaderChangeBatch, type Voter, votersBatch } from "./control_batch.ts";
import type { Delivery } from "./listener_delivery.ts";
import type { RestoredSnapshot } from "./log_start.ts";
import type { QuorumHistory } from "./voter_history.ts";
import { committedBatch } from "../raft_listener.ts";
import type { RaftLog } from "./raft_log.ts";
import type { CopiedSnapshot } from "../transport/snapshot_exchange.ts";

export interface LeaderChange {
  readonly leaderId: number;
  readonly epoch: number;
  readonly voters: readonly ReplicaKey[];
  readonly grantingVoters: readonly ReplicaKey[];
}

/** With it the log says who votes (KIP-853). */
const DYNAMIC_VOTERS = 1;

export class ReplicatedLog {
  /** Whether it has, or had, anything but what concerns the quorum itself. */
  hasRecords = false;

  constructor(
    readonly files: RaftLog,
    readonly history: QuorumHistory,
    readonly delivery: Delivery,
  ) {}

  get endOffset(): number {
    return this.files.endOffset;
  }

  /** Takes in the log as it was found, after the snapshot that it goes on from. */
  replay(restored: RestoredSnapshot | null): void {
    if (restored !== null) this.history.restart(restored.id.endOffset - 1, restored.quorum);
    this.hasRecords = restored !== null && restored.id.endOffset > 0;
    for (const batch of this.files.batches()) this.note(batch);
  }

  private note(batch: BatchView): void {
    if (!batch.isControl) {
      this.hasRecords = true;
      return this.delivery.noteAppended(committedBatch(batch));
    }
    for (const { offset, key, value } of readRecords(batch)) {
      this.history.note(offset, key![3], value!);
    }
  }

  /** Appends records as one batch, as the leader of an epoch. Returns the offset of the last one. */
  append(values: readonly Uint8Array[], epoch: number, timestampMs: number): number {
    const baseOffset = this.endOffset;
    const batch = buildBatch(values.map((value) => ({ value, timestamp: timestampMs })), {
      baseOffset,
      leaderEpoch: epoch,
    });
    this.files.append(batch);
    const lastOffset = baseOffset + values.length - 1;
    const sizeBytes = batch.length;
    this.hasRecords = true;
    this.delivery.noteAppended({ baseOffset, lastOffset, epoch, values, sizeBytes, timestampMs });
    return lastOffset;
  }

  /** Appends the first record of a new leader, this node. */
  appendLeaderChange(change: LeaderChange, timestamp: number): void {
    const { leaderId, epoch, voters, grantingVoters } = change;
    const place = { baseOffset: this.endOffset, leaderEpoch: epoch, timestamp };
    const { kraftVersion } = this.history.latest;
    const [all, granting] = [voters.map(voterOf), grantingVoters.map(voterOf)];
    this.files.append(leaderChangeBatch(leaderId, all, kraftVersion, place, granting));
  }

  /** Appends who votes from now on, as the leader of an epoch. Returns the offset of the last record. */
  appendVoters(voters: VotersRecord["voters"], epoch: number, timestamp: number): number {
    const place = { baseOffset: this.endOffset, leaderEpoch: epoch, timestamp };
    const level = this.history.latest.kraftVersion < DYNAMIC_VOTERS ? DYNAMIC_VOTERS : null;
    const bytes = votersBatch(voters, level, place);
    this.files.append(bytes);
    for (const batch of batchesOf(bytes)) this.note(batch);
    return this.endOffset - 1;
  }

  /**
   * Appends what the leader has sent, as far as it is right and follows the log. Returns what is wrong with
   * the rest, or null.
   */
  appendFetched(bytes: Uint8Array): string | null {
    for (const batch of batchesOf(bytes)) {
      if (!batch.isValid) return `the batch at offset ${batch.baseOffset} has a wrong checksum`;
      if (batch.baseOffset !== this.endOffset) {
        return `offset ${batch.baseOffset} does not follow ${this.endOffset - 1}`;
      }
      this.files.append(batch.bytes.subarray(batch.at, batch.end));
      this.note(batch);
    }
    return null;
  }

  /** Cuts the log, at once; on the device it is cut when this fulfils. */
  truncate(endOffset: number): Promise<void> {
    this.history.truncate(endOffset);
    this.delivery.noteTruncated(endOffset);
    return this.files.truncate(endOffset);
  }

  /** Goes on from a snapshot of the leader, with nothing after it. */
  async restartFrom({ snapshot, keep }: CopiedSnapshot): Promise<void> {
    await this.files.restartFrom(snapshot.id, keep);
    this.hasRecords = true;
    this.history.restart(snapshot.id.endOffset - 1, snapshot.quorum);
    this.delivery.noteTruncated(0);
    this.delivery.tellSnapshot(snapshot);
  }
}

function voterOf({ id, directoryId }: ReplicaKey): Voter {
  return { voterId: id, voterDirectoryId: directoryId };
}
