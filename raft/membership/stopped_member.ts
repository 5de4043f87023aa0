/** Rewrites the metadata log of a stopped member so that it is the only voter (`cluster recover`). */
import { silentLog } from "../../lib/logging/log_output.ts";
import {
  createStandaloneLogEnvironment,
  type StandaloneLogOptions,
} from "../../storage/log/standalone_log.ts";
import type { ReplicaKey } from "../consensus/messages.ts";
import { ListenerDelivery } from "../log/listener_delivery.ts";
import { DEFAULT_METADATA_LOG_CONFIG } from "../log/metadata_log_config.ts";
import { VoterHistory } from "../log/voter_history.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { LogInspection } from "../log/log_start.ts";
import { UNKNOWN_END } from "../log/replica_checkpoint.ts";
import { type StoredElectionState, writeElectionState } from "../quorum_state.ts";
import type { RaftLog } from "../log/raft_log.ts";
import { openRaftLog } from "../repair/open_log.ts";
import { ReplicatedLog } from "../log/replicated_log.ts";
import type { SnapshotId } from "../log/snapshot.ts";
import { SnapshotWriter } from "../log/snapshot_writer.ts";
import { type VoterEntry, voterEntry } from "./voter_set.ts";

export interface StoppedMemberOptions extends StandaloneLogOptions {
  /** The metadata log directory. */
  readonly directory: string;
  readonly directoryId: string;
}

/** The quorum state on a stopped member's disk. */
export interface StoredQuorum {
  readonly epoch: number;
  readonly endOffset: number;
  /** Null with static voters (kraft.version 0), which are not stored in the log. */
  readonly voters: readonly VoterEntry[] | null;
  /** The ids of the voters, whether they are dynamic or static. */
  readonly voterIds: readonly number[];
}

export class StoppedMember {
  /** The state of the files before any change. */
  readonly found: LogInspection;
  private readonly history = new VoterHistory();
  private opened: ReplicatedLog | null = null;
  private readonly failures: unknown[] = [];

  /** Reads the log up to its first missing record, and modifies nothing. */
  constructor(private readonly options: StoppedMemberOptions) {
    const { snapshot } = this.found = new LogInspection(options);
    if (snapshot !== null) this.history.restart(snapshot.id.endOffset - 1, snapshot.quorum);
    for (const batch of this.found.batches()) {
      for (const { offset, key, value } of batch.isControl ? readRecords(batch) : []) {
        this.history.applyControlRecord(offset, key![3], value!);
      }
    }
  }

  /** Opens the log for writing on first use. */
  private get log(): ReplicatedLog {
    if (this.opened !== null) return this.opened;
    const raftLog = openRaftLog({
      ...this.options,
      logEnvironment: createStandaloneLogEnvironment(this.options, this.failures),
      config: DEFAULT_METADATA_LOG_CONFIG,
      logger: silentLog,
    }, this.found);
    const delivery = new ListenerDelivery((error) => this.failures.push(error));
    return this.opened = new ReplicatedLog(raftLog, this.history, delivery);
  }

  private get raftLog(): RaftLog {
    return this.log.raftLog;
  }

  get storedQuorum(): StoredQuorum {
    const { epoch, endOffset } = this.opened?.raftLog.end ?? this.found.end;
    const { voters } = this.history.latest;
    const voterIds = voters?.map(({ voterId }) => voterId) ?? this.found.election.state?.voterIds ??
      [];
    return { epoch, endOffset, voters, voterIds };
  }

  /** The highest epoch that the member has seen, in its log or in an election. */
  get highestEpoch(): number {
    const { end, requiredEnd, election } = this.found;
    const lostEpoch = requiredEnd.epoch === UNKNOWN_END.epoch ? 0 : requiredEnd.epoch;
    return Math.max(end.epoch, lostEpoch, election.state?.leaderEpoch ?? 0);
  }

  /** The highest end offset that the log is known to have had. */
  get highestOffset(): number {
    return Math.max(this.found.end.endOffset, this.found.requiredEnd.endOffset);
  }

  /**
   * Replaces the whole log with a snapshot. The snapshot keeps the current voters, because a node with an
   * empty disk rejoins only if the log shows that its id was a voter.
   */
  async restartAt(id: SnapshotId, values: readonly Uint8Array[]): Promise<void> {
    const { files, directory, clock } = this.options;
    const nowMs = clock.now();
    const writer = new SnapshotWriter({
      files,
      directory,
      id,
      nowMs,
      lastContainedLogTimestamp: nowMs,
      quorum: this.log.history.latest,
      onFrozen() {},
    });
    try {
      for (const value of values) writer.append(value);
      await writer.freeze();
    } finally {
      writer.discard();
    }
    // The snapshot is fsynced before the log is truncated, so a crash loses neither.
    await this.raftLog.restartFrom(id, () => Promise.resolve());
    this.raftLog.health.onLeaderEndReached(this.raftLog.end);
  }

  /** Makes this member the only voter, in the epoch of `restartAt`. Resolves once that is fsynced. */
  async makeOnlyVoter({ id, directoryId }: ReplicaKey): Promise<void> {
    const { options: { files, directory, clock }, log, storedQuorum: { epoch, voters } } = this;
    const entry = voters?.find(({ voterId }) => voterId === id);
    // If the disk was replaced, the log still has the directory id of the old one.
    const self = {
      id,
      directoryId: entry === undefined ? "" : directoryId || entry.voterDirectoryId,
    };
    const change = { leaderId: id, epoch, voters: [self], grantingVoters: [self] };
    log.appendLeaderChange(change, clock.now());
    if (entry !== undefined) {
      log.appendVoters([{ ...entry, voterDirectoryId: self.directoryId }], epoch, clock.now());
    }
    await this.raftLog.sync();
    const election: StoredElectionState = {
      leaderId: -1,
      leaderEpoch: epoch,
      votedId: id,
      votedDirectoryId: self.directoryId || undefined,
      dataVersion: entry === undefined ? 0 : 1,
      voterIds: entry === undefined ? [id] : null,
    };
    await writeElectionState(files, directory, election);
    this.raftLog.checkpoint.update({ election, isOnlyVoter: true });
  }

  /**
   * Records the only static voter in the log, so that it stays the only voter whatever its
   * configuration lists. It adds its endpoints when it starts.
   */
  async recordAsOnlyVoter(replica: ReplicaKey): Promise<void> {
    const { log, options: { clock }, storedQuorum: { epoch } } = this;
    log.appendVoters([voterEntry({ replica, endpoints: [] })], epoch, clock.now());
    await this.raftLog.sync();
  }

  async close(): Promise<void> {
    await this.opened?.raftLog.close();
    if (this.failures.length > 0) throw this.failures[0];
  }
}
