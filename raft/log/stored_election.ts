/** Loads the election state from `quorum-state`, which has no checksum, and from its checksummed copy. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import {
  electionStateText,
  QUORUM_STATE_FILE,
  readElectionState,
  type StoredElectionState,
} from "../quorum_state.ts";

export interface LoadedElection {
  /** Null for a new log, or if the file is damaged and there is no copy. */
  readonly state: StoredElectionState | null;
  /** Describes the damage to `quorum-state`, or null if there is none. */
  readonly damage: string | null;
  /** Kafka or an earlier version has written the file since, or a crash came between the two writes. */
  readonly isNewerThanCopy: boolean;
}

/** A leader voted for itself. Any vote will do in its epoch, because there can be no other leader. */
function withoutLeader(state: StoredElectionState): StoredElectionState {
  return { ...state, leaderId: -1, votedId: state.votedId >= 0 ? state.votedId : state.leaderId };
}

/** The copy is written second, so the file can only be equal or later. */
export function loadElection(
  files: FileSystem,
  directory: string,
  copy: StoredElectionState | null,
): LoadedElection {
  const damaged = (damage: string): LoadedElection => ({
    state: copy,
    damage,
    isNewerThanCopy: false,
  });
  let state: StoredElectionState | null;
  try {
    state = readElectionState(files, directory);
  } catch (error) {
    if (!(error instanceof MalformedFileError)) throw error;
    return damaged(error.message);
  }
  if (copy === null) return { state, damage: null, isNewerThanCopy: false };
  const path = joinPath(directory, QUORUM_STATE_FILE);
  if (state === null) return damaged(`${path} is missing`);
  if (state.leaderEpoch < copy.leaderEpoch) {
    return damaged(`${path} has epoch ${state.leaderEpoch} instead of ${copy.leaderEpoch}`);
  }
  // A difference may also be a flipped bit. A higher epoch and an extra vote are safe to keep, but
  // the leader must be discovered again.
  if (state.leaderEpoch > copy.leaderEpoch) {
    return { state: withoutLeader(state), damage: null, isNewerThanCopy: true };
  }
  if (electionStateText(state) !== electionStateText(copy)) {
    const { votedId, votedDirectoryId } = withoutLeader(
      withoutLeader(copy).votedId >= 0 ? copy : state,
    );
    state = { ...copy, leaderId: -1, votedId, votedDirectoryId };
  }
  return { state, damage: null, isNewerThanCopy: false };
}
