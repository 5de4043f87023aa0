/**
 * The `quorum-state` file: a voter's epoch, leader and vote. As in Kafka, it is QuorumStateData in
 * JSON, and every write is fsynced.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../lib/fs/files.ts";
import { replaceFile } from "../lib/fs/replace_file.ts";
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { fromJson, type Json, toJson } from "../protocol/codec/json.ts";
import { QuorumStateData } from "../protocol/data/quorum_state.ts";
import { isUnreadable } from "../storage/checked_file.ts";
import { MalformedFileError } from "../storage/text_formats.ts";

export const QUORUM_STATE_FILE = "quorum-state";

export interface ElectionState {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly votedId: number;
  /** Set only with dynamic voters (KIP-853). */
  readonly votedDirectoryId?: string;
}

export interface StoredElectionState extends ElectionState {
  /** 0 with static voters, whose ids are stored in `voterIds`; 1 with dynamic voters. */
  readonly dataVersion: number;
  readonly voterIds: readonly number[] | null;
}

/** Reads the state from a metadata log directory, or returns null if the file does not exist. */
export function readElectionState(
  files: FileSystem,
  directory: string,
): StoredElectionState | null {
  const path = joinPath(directory, QUORUM_STATE_FILE);
  if (!files.exists(path)) return null;
  try {
    const { data_version: dataVersion, ...json } = parsePlainJson(
      new TextDecoder().decode(files.readFile(path)),
    );
    const state = fromJson(QuorumStateData, dataVersion, json) as unknown as QuorumStateData;
    return {
      leaderId: state.leaderId,
      leaderEpoch: state.leaderEpoch,
      votedId: state.votedId,
      votedDirectoryId: dataVersion > 0 ? state.votedDirectoryId : undefined,
      dataVersion,
      voterIds: dataVersion > 0 ? null : (state.currentVoters ?? []).map(({ voterId }) => voterId),
    };
  } catch (error) {
    if (errorCodeOf(error) !== "" && !isUnreadable(error)) throw error;
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Writes the state and fsyncs it off the event loop. Only one write may be in progress at a time. */
export async function writeElectionState(
  files: FileSystem,
  directory: string,
  state: StoredElectionState,
): Promise<void> {
  const bytes = new TextEncoder().encode(electionStateText(state));
  await replaceFile(files, joinPath(directory, QUORUM_STATE_FILE), bytes);
}

export function electionStateText(state: StoredElectionState): string {
  const { leaderId, leaderEpoch, votedId, votedDirectoryId, dataVersion, voterIds } = state;
  const fields = dataVersion > 0
    ? { leaderId, leaderEpoch, votedId, votedDirectoryId }
    : { leaderId, leaderEpoch, votedId, currentVoters: voterIds?.map((voterId) => ({ voterId })) };
  const json = toJson(QuorumStateData, dataVersion, fields) as { [key: string]: Json };
  if (dataVersion === 0) json.appliedOffset = 0; // Kafka writes this int64 as a number.
  return JSON.stringify({ ...json, data_version: dataVersion });
}
