/**
 * Simulates a replicated partition as coordinators see it. The test controls when the leader
 * changes, when brokers learn of it and when followers fetch. Uncommitted records may be lost. All
 * replicas stay in the ISR.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import type { CoordinatorLog } from "../coordinator_log.ts";

/** The leader that the controller has elected. */
interface LeaderAndEpoch {
  readonly leader: number;
  readonly epoch: number;
}

/** Replicas share batch objects, so they are compared by identity. */
interface Batch {
  readonly bytes: Uint8Array;
  readonly endOffset: number;
}

class Replica {
  batches: Batch[] = [];
  committedOffset = 0;
  /** The latest leader that this broker knows of. */
  knownLeader: LeaderAndEpoch = { leader: -1, epoch: -1 };
  /** The followers' log end offsets, while this replica is the leader. */
  readonly followerOffsets = new Map<number, number>();
  readonly listeners = new Set<() => void>();

  get endOffset(): number {
    return this.batches.at(-1)?.endOffset ?? 0;
  }
}

export class SimulatedReplicas {
  elected: LeaderAndEpoch = { leader: 0, epoch: 0 };
  /** The number of batches that were truncated. */
  dropped = 0;
  private readonly replicas: readonly Replica[];

  constructor(nodes: number) {
    this.replicas = Array.from({ length: nodes }, () => new Replica());
  }

  /** Elects a leader in a new epoch. */
  elect(leader: number): void {
    this.elected = { leader, epoch: this.elected.epoch + 1 };
  }

  /** Delivers the latest election to a broker. */
  learn(node: number): void {
    const replica = this.replicas[node];
    if (replica.knownLeader === this.elected) return;
    replica.knownLeader = this.elected;
    replica.followerOffsets.clear();
  }

  knowsLeader(node: number): boolean {
    return this.replicas[node].knownLeader === this.elected;
  }

  /** Returns a broker's entire log. */
  bytesOf(node: number): Uint8Array {
    return Uint8Array.from(this.replicas[node].batches.flatMap(({ bytes }) => [...bytes]));
  }

  /** Fetches from the leader that the follower knows of, after truncating any diverging batches. */
  fetch(node: number, batchesMax: number): void {
    const follower = this.replicas[node];
    const { leader: leaderId, epoch } = follower.knownLeader;
    const leader = this.replicas[leaderId];
    if (leader === undefined || leader === follower || leader.knownLeader.epoch !== epoch) return;
    const differs = follower.batches.findIndex((batch, i) => batch !== leader.batches[i]);
    const common = differs < 0 ? follower.batches.length : differs;
    this.dropped += follower.batches.length - common;
    follower.batches.length = common;
    if (follower.endOffset < follower.committedOffset) {
      throw new Error("committed records are lost");
    }
    leader.followerOffsets.set(node, follower.endOffset);
    this.commit(leader);
    follower.batches.push(...leader.batches.slice(common, common + batchesMax));
    follower.committedOffset = Math.max(
      follower.committedOffset,
      Math.min(leader.committedOffset, follower.endOffset),
    );
  }

  private commit(leader: Replica): void {
    if (leader.followerOffsets.size < this.replicas.length - 1) return;
    const offset = Math.min(leader.endOffset, ...leader.followerOffsets.values());
    if (offset <= leader.committedOffset) return;
    leader.committedOffset = offset;
    for (const listener of leader.listeners) listener();
  }

  /** See `leaderLog`. */
  leaderLog(node: number): CoordinatorLog | undefined {
    const replica = this.replicas[node];
    return replica.knownLeader.leader === node ? new SimulatedLog(replica) : undefined;
  }
}

class SimulatedLog implements CoordinatorLog {
  readonly topicId = "id";
  readonly startOffset = 0;
  readonly batchBytesMax = 10_000;
  readonly isReplicated = true;
  readonly mayBeStale = false;
  readonly isIsolated = false;
  private readonly knownLeader: LeaderAndEpoch;

  constructor(private readonly replica: Replica) {
    this.knownLeader = replica.knownLeader;
  }

  get leaderEpoch(): number {
    return this.knownLeader.epoch;
  }

  get endOffset(): number {
    return this.replica.endOffset;
  }

  get committedOffset(): number {
    return this.replica.committedOffset;
  }

  get isWritable(): boolean {
    return this.replica.knownLeader === this.knownLeader;
  }

  append(bytes: Uint8Array): number {
    if (!this.isWritable) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    const view = new BatchView(bytes);
    view.baseOffset = this.endOffset;
    this.replica.batches.push({ bytes, endOffset: view.nextOffset });
    return view.nextOffset;
  }

  beginVerification(): null {
    return null;
  }

  read(offset: number): Uint8Array {
    if (!this.isWritable) throw new KafkaError("FENCED_LEADER_EPOCH");
    return this.replica.batches.find(({ endOffset }) => endOffset > offset)!.bytes;
  }

  watch(listener: () => void): () => void {
    const { listeners } = this.replica;
    const whileCurrent = () => {
      if (this.isWritable) listener();
    };
    listeners.add(whileCurrent);
    return () => listeners.delete(whileCurrent);
  }
}
