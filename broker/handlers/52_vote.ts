/** API 52, Vote: a candidate requests votes from the metadata quorum (KIP-595, KIP-996). */
import { PEER_CODECS } from "../../raft/transport/peer_messages.ts";
import { quorumHandler } from "./shared/quorum_handler.ts";

export const vote = quorumHandler(PEER_CODECS.vote);
