/**
 * Has a stopped member decide alone from now on. Its log names it as the only voter, in an epoch of its own: what
 * the others have decided without it is given up, and whoever follows it cuts that off.
 */
import { silentLog } from "../lib/log_output.ts";
import { environmentOfOneLog, type OneLogOptions } from "../storage/one_log.ts";
import { Delivery } from "./delivery.ts";
import { DEFAULT_METADATA_LOG_CONFIG } from "./metadata_log_config.ts";
import { QuorumHistory } from "./quorum_history.ts";
import { readElectionState, writeElectionState } from "./quorum_state.ts";
import { RaftLog } from "./raft_log.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import type { VoterEntry } from "./voter_set.ts";

export interface StoppedMemberOptions extends OneLogOptions {
  /** The metadata log's own folder. */
  readonly directory: string;
}

/** What a stopped member knows. */
export interface KnownQuorum {
  readonly epoch: number;
  readonly endOffset: number;
  /** Null where the log does not name them: they are fixed (kraft.version 0). */
  readonly voters: readonly VoterEntry[] | null;
}

export class StoppedMember {
  private readonly files: RaftLog;
  private readonly log: ReplicatedLog;
  private readonly failures: unknown[] = [];

  /** Opens the log. Throws `MalformedFileError` where it is damaged. */
  constructor(private readonly options: StoppedMemberOptions) {
    this.files = new RaftLog({
      ...options,
      logEnvironment: environmentOfOneLog(options, this.failures),
      config: DEFAULT_METADATA_LOG_CONFIG,
      logger: silentLog,
    });
    const delivery = new Delivery((error) => this.failures.push(error));
    this.log = new ReplicatedLog(this.files, new QuorumHistory(), delivery);
    this.log.replay(this.files.takeRestored());
  }

  get known(): KnownQuorum {
    const { files: { lastEpoch: epoch, endOffset }, log: { history } } = this;
    return { epoch, endOffset, voters: history.latest.voters };
  }

  /** Makes one of the voters the only one. It is on the device when this fulfils. */
  async leaveOnly(voter: VoterEntry): Promise<void> {
    const { options: { files, directory, clock }, log } = this;
    const { voterId: id, voterDirectoryId: directoryId } = voter;
    const stored = readElectionState(files, directory);
    const epoch = Math.max(this.files.lastEpoch, stored?.leaderEpoch ?? 0) + 1;
    const self = { id, directoryId };
    const change = { leaderId: id, epoch, voters: [self], grantingVoters: [self] };
    log.appendLeaderChange(change, clock.now());
    log.appendVoters([voter], epoch, clock.now());
    await this.files.sync();
    await writeElectionState(files, directory, {
      leaderId: -1,
      leaderEpoch: epoch,
      votedId: id,
      votedDirectoryId: directoryId,
      dataVersion: 1,
      voterIds: null,
    });
  }

  /** Appends decisions of its own, once it is the only voter. They are on the device when this fulfils. */
  async decide(values: readonly Uint8Array[]): Promise<void> {
    this.log.append(values, this.files.lastEpoch, this.options.clock.now());
    await this.files.sync();
  }

  async close(): Promise<void> {
    await this.files.close();
    if (this.failures.length > 0) throw this.failures[0];
  }
}
