/** API 54, EndQuorumEpoch: a leader of the metadata quorum resigns (KIP-595). */
import { PEER_CODECS } from "../../raft/transport/peer_messages.ts";
import { quorumHandler } from "./shared/quorum_handler.ts";

export const endQuorumEpoch = quorumHandler(PEER_CODECS.endEpoch);
