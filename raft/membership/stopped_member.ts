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
import {
  readElectionState,
  type StoredElectionState,
  writeElectionState,
} from "../quorum_state.ts";
import { RaftLog } from "../log/raft_log.ts";
import { ReplicatedLog } from "../log/replicated_log.ts";
import type { SnapshotId } from "../log/snapshot.ts";
import { SnapshotWriter } from "../log/snapshot_writer.ts";
import { type VoterEntry, voterEntry } from "./voter_set.ts";

export interface StoppedMemberOptions extends StandaloneLogOptions {
  /** The metadata log directory. */
  readonly directory: string;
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
  private readonly raftLog: RaftLog;
  private readonly log: ReplicatedLog;
  private readonly failures: unknown[] = [];

  /** Opens the log. Throws `MalformedFileError` if it is corrupt. */
  constructor(private readonly options: StoppedMemberOptions) {
    this.raftLog = new RaftLog({
      ...options,
      logEnvironment: createStandaloneLogEnvironment(options, this.failures),
      config: DEFAULT_METADATA_LOG_CONFIG,
      logger: silentLog,
    });
    const delivery = new ListenerDelivery((error) => this.failures.push(error));
    this.log = new ReplicatedLog(this.raftLog, new VoterHistory(), delivery);
    this.log.replay(this.raftLog.takeRestored());
  }

  get storedQuorum(): StoredQuorum {
    const { raftLog: { lastEpoch: epoch, endOffset }, log: { history } } = this;
    const { voters } = history.latest;
    const voterIds = voters?.map(({ voterId }) => voterId) ?? this.stored?.voterIds ?? [];
    return { epoch, endOffset, voters, voterIds };
  }

  private get stored(): StoredElectionState | null {
    return readElectionState(this.options.files, this.options.directory);
  }

  /** The highest epoch that the member has seen, in its log or in an election. */
  get highestEpoch(): number {
    return Math.max(this.raftLog.lastEpoch, this.stored?.leaderEpoch ?? 0);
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
    await writeElectionState(files, directory, {
      leaderId: -1,
      leaderEpoch: epoch,
      votedId: id,
      votedDirectoryId: self.directoryId || undefined,
      dataVersion: entry === undefined ? 0 : 1,
      voterIds: entry === undefined ? [id] : null,
    });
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
    await this.raftLog.close();
    if (this.failures.length > 0) throw this.failures[0];
  }
}
