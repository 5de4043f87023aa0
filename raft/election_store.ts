/** Loads and saves the consensus core's election state in `quorum-state`. */
import { type Clock, sleep } from "../lib/async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../lib/fs/descriptor_retry.ts";
import { type FileSystem, isOutOfDescriptors } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { ElectionState } from "./consensus/effects.ts";
import type { VoterHistory } from "./log/voter_history.ts";
import { type StoredElectionState, writeElectionState } from "./quorum_state.ts";

/** The write fails after this many attempts. */
const ATTEMPTS_MAX = 100;

export interface ElectionStoreOptions {
  readonly nodeId: number;
  /** The directory of the metadata log. */
  readonly directory: string;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

/** Converts the file's content to the form that the consensus core uses. */
export function electionStateOf(stored: StoredElectionState): ElectionState {
  const { leaderEpoch: epoch, leaderId, votedId: id, votedDirectoryId: directoryId = "" } = stored;
  return { epoch, leaderId, voted: id < 0 ? null : { id, directoryId } };
}

export class ElectionStore {
  private isClosed = false;

  constructor(
    private readonly options: ElectionStoreOptions,
    private readonly history: VoterHistory,
  ) {}

  /** Resolves once the state is fsynced. `staticVoterIds` are stored only with kraft.version 0. */
  async save(
    { epoch, leaderId, voted }: ElectionState,
    staticVoterIds: readonly number[],
  ): Promise<void> {
    const { files, directory, nodeId, clock, logger } = this.options;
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
    for (let attempt = 1;; attempt++) {
      try {
        return await writeElectionState(files, directory, state);
      } catch (error) {
        if (!isOutOfDescriptors(error) || attempt === ATTEMPTS_MAX) throw error;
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
