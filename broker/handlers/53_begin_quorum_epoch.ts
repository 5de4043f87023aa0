/**
 * API 53, BeginQuorumEpoch: a new leader of the metadata quorum announces its epoch to the voters
 * (KIP-595).
 */
import { PEER_CODECS } from "../../raft/transport/peer_messages.ts";
import { quorumHandler } from "./shared/quorum_handler.ts";

export const beginQuorumEpoch = quorumHandler(PEER_CODECS.beginEpoch);
