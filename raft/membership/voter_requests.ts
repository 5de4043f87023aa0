/** Handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter requests (KIP-853). */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { codeOf, KafkaError } from "../../protocol/errors.ts";
import type {
  AddRaftVoterRequest,
  AddRaftVoterResponse,
} from "../../protocol/messages/80_add_raft_voter.ts";
import type {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from "../../protocol/messages/81_remove_raft_voter.ts";
import type {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from "../../protocol/messages/82_update_raft_voter.ts";
import type { ReplicaKey } from "../consensus/messages.ts";
import type { RaftNode } from "../raft_node.ts";
import type { VoterChanges } from "./voter_changes.ts";

/** The timeout for requests that do not carry one, in milliseconds. */
const CHANGE_MS_MAX = 5_000;

function changesOf(node: RaftNode): VoterChanges {
  if (node.voterChanges !== null) return node.voterChanges;
  throw new KafkaError(
    "UNSUPPORTED_VERSION",
    "Cluster doesn't support voter changes because this node has no listener in " +
      "controller.listener.names",
  );
}

function replicaOf(request: { voterId: number; voterDirectoryId: string }): ReplicaKey {
  const { voterId: id, voterDirectoryId } = request;
  return { id, directoryId: voterDirectoryId === ZERO_UUID ? "" : voterDirectoryId };
}

/** Throws `KafkaError`, as does `handleRemoveVoter`. */
export async function handleAddVoter(
  node: RaftNode,
  request: AddRaftVoterRequest,
): Promise<AddRaftVoterResponse> {
  const { listeners: endpoints, timeoutMs, ackWhenCommitted } = request;
  const member = { replica: replicaOf(request), endpoints };
  await changesOf(node).add(member, { timeoutMs, ackWhenCommitted });
  return {};
}

export async function handleRemoveVoter(
  node: RaftNode,
  request: RemoveRaftVoterRequest,
): Promise<RemoveRaftVoterResponse> {
  const replica = replicaOf(request);
  if (replica.directoryId === "") {
    throw new KafkaError("INVALID_REQUEST", "Remove voter request didn't include a valid voter");
  }
  await changesOf(node).remove(replica, { timeoutMs: CHANGE_MS_MAX });
  return {};
}

/** The response includes the current leader, even on an error. */
export async function handleUpdateVoter(
  node: RaftNode,
  request: UpdateRaftVoterRequest,
): Promise<UpdateRaftVoterResponse> {
  const { leaderId, epoch: leaderEpoch } = node.leaderAndEpoch;
  const address = node.addressOf(leaderId);
  const currentLeader = address === undefined ? {} : { leaderId, leaderEpoch, ...address };
  try {
    if (request.currentLeaderEpoch !== leaderEpoch) throw new KafkaError("FENCED_LEADER_EPOCH");
    const member = { replica: replicaOf(request), endpoints: request.listeners };
    await changesOf(node).update(member, { timeoutMs: CHANGE_MS_MAX, ackWhenCommitted: false });
    return { currentLeader };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { errorCode: codeOf(error), currentLeader };
  }
}
