/** Replaces a node's request handlers in Raft tests. */
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import {
  DescribeQuorum,
  type DescribeQuorumResponse,
} from "../../protocol/messages/55_describe_quorum.ts";
import { FetchSnapshot } from "../../protocol/messages/59_fetch_snapshot.ts";
import { AddRaftVoter } from "../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../protocol/messages/81_remove_raft_voter.ts";
import { UpdateRaftVoter } from "../../protocol/messages/82_update_raft_voter.ts";
import { DIALECTS } from "../transport/peer_messages.ts";
import { answerPeer } from "../transport/peers.ts";
import type { RaftNode, ReplicaProgress } from "../raft_node.ts";
import {
  answerAddVoter,
  answerRemoveVoter,
  answerUpdateVoter,
} from "../membership/voter_requests.ts";

/** Converts a rejection to an error response. */
async function catchError(response: Promise<unknown>): Promise<unknown> {
  try {
    return await response;
  } catch (error) {
    return { errorCode: codeOf(error), errorMessage: (error as Error).message };
  }
}

function describeQuorum(node: RaftNode): DescribeQuorumResponse {
  const known = node.describe();
  if (known === null) return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
  const stateOf = ({ replicaId, directoryId, lastFetchMs }: ReplicaProgress) => ({
    replicaId,
    replicaDirectoryId: directoryId || undefined,
    lastFetchTimestamp: lastFetchMs,
  });
  const { leaderId, epoch: leaderEpoch } = node.leaderAndEpoch;
  const [currentVoters, observers] = [known.voters.map(stateOf), known.observers.map(stateOf)];
  return { topics: [{ partitions: [{ leaderId, leaderEpoch, currentVoters, observers }] }] };
}

/** Dispatches a peer's request by API key. */
export function answerAny(node: RaftNode, apiKey: number, body: unknown): unknown {
  switch (apiKey) {
    case DIALECTS.vote.api.key:
      return answerPeer(DIALECTS.vote, node, body as never);
    case DIALECTS.beginEpoch.api.key:
      return answerPeer(DIALECTS.beginEpoch, node, body as never);
    case DIALECTS.endEpoch.api.key:
      return answerPeer(DIALECTS.endEpoch, node, body as never);
    case DIALECTS.fetch.api.key:
      return answerPeer(DIALECTS.fetch, node, body as never);
    case FetchSnapshot.key:
      return node.answerFetchSnapshot(body as never);
    case DescribeQuorum.key:
      return describeQuorum(node);
    case AddRaftVoter.key:
      return catchError(answerAddVoter(node, body as never));
    case RemoveRaftVoter.key:
      return catchError(answerRemoveVoter(node, body as never));
    case UpdateRaftVoter.key:
      return answerUpdateVoter(node, body as never);
    default:
      return {};
  }
}
