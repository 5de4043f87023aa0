/** Loads and saves the consensus core's election state in `quorum-state`. */
import { type Clock, sleep } from "../lib/async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../lib/fs/descriptor_retry.ts";
import { type FileSystem, isOutOfDescriptors, isOutOfSpace, joinPath } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { ElectionState } from "./consensus/effects.ts";
import type { VoterHistory } from "./log/voter_history.ts";
import { SerialQueue } from "../lib/async/serial_queue.ts";
import { tryReadInBackground } from "../storage/checked_file.ts";
import type { RaftLog } from "./log/raft_log.ts";
import {
  electionStateText,
  QUORUM_STATE_FILE,
  type StoredElectionState,
  writeElectionState,
} from "./quorum_state.ts";

/** The write fails after this many attempts without a file descriptor. It waits for disk space. */
const ATTEMPTS_MAX = 100;

export interface ElectionStoreOptions {
  readonly nodeId: number;
  /** The directory of the metadata log. */
  readonly directory: string;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** A restore fails on a full disk, whereas a node waits. */
  readonly isRestore?: boolean;
}

/** Converts the file's content to the form that the consensus core uses. */
export function electionStateOf(stored: StoredElectionState): ElectionState {
  const { leaderEpoch: epoch, leaderId, votedId: id, votedDirectoryId: directoryId = "" } = stored;
  return { epoch, leaderId, voted: id < 0 ? null : { id, directoryId } };
}

export class ElectionStore {
  private isClosed = false;
  /** Until then, the file may be another program's encoding of the state. */
  private isVerified = false;
  private readonly writes = new SerialQueue();

  constructor(
    private readonly options: ElectionStoreOptions,
    private readonly history: VoterHistory,
    private readonly log: RaftLog,
  ) {}

  /** Resolves once the state is fsynced. `staticVoterIds` are stored only with kraft.version 0. */
  async save(
    { epoch, leaderId, voted }: ElectionState,
    staticVoterIds: readonly number[],
  ): Promise<void> {
    const { nodeId } = this.options;
    const { kraftVersion } = this.history.latest;
    // As in Kafka's file, a leader's vote for itself is implied.
    const vote = leaderId === nodeId ? null : voted;
    const state: StoredElectionState = {
      leaderId,
      leaderEpoch: epoch,
      votedId: vote?.id ?? -1,
      votedDirectoryId: vote?.directoryId || undefined,
      dataVersion: kraftVersion,
      voterIds: kraftVersion > 0 ? null : staticVoterIds,
    };
    await this.writes.run(async () => {
      await this.write(state);
      this.log.checkpoint.update({ election: state });
      if (leaderId < 0 && vote !== null) await this.log.checkpoint.sync();
    });
  }

  /** Rewrites the file if it differs from the saved state. Returns its path if it was damaged. */
  repair(): Promise<string | null> {
    const { files, directory } = this.options;
    const path = joinPath(directory, QUORUM_STATE_FILE);
    return this.writes.run(async () => {
      const { isVerified, log: { checkpoint: { state: { election } } } } = this;
      const text = new TextDecoder().decode(await tryReadInBackground(files, path) ?? undefined);
      const differs = !this.isClosed && election !== null && text !== electionStateText(election);
      if (differs) await this.write(election);
      this.isVerified = true;
      return differs && isVerified ? path : null;
    });
  }

  private async write(state: StoredElectionState): Promise<void> {
    const { files, directory, clock, logger } = this.options;
    for (let attempt = 1;; attempt++) {
      try {
        this.log.keepWritable();
        return await writeElectionState(files, directory, state);
      } catch (error) {
        const waitsForSpace = isOutOfSpace(error) && !this.options.isRestore;
        if (!waitsForSpace && (!isOutOfDescriptors(error) || attempt >= ATTEMPTS_MAX)) {
          throw error;
        }
        if (attempt === 1) {
          logger.warn("failed to write quorum-state; retrying", { error: String(error) });
        }
        await sleep(clock, DESCRIPTOR_BACKOFF_MS);
        if (this.isClosed) throw error;
      }
    }
  }

  /** Stops retries, because another process may own the directory from now on. */
  close(): void {
    this.isClosed = true;
  }
}
