import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { PeerReply } from "./peer_messages.ts";
import { type QuorumPeers, sendToPeer } from "./peers.ts";

function sendVote(preVote: boolean, error: Error): Promise<PeerReply | null> {
  const peers = { clusterId: "a cluster", transport: { request: () => Promise.reject(error) } };
  const [candidate, voter] = [1, 2].map((id) => ({ id, directoryId: "" }));
  const request = { epoch: 7, candidate, voter, lastEpoch: 6, endOffset: 10, preVote };
  const check = { fields: undefined, onResponse() {} };
  return sendToPeer(peers as unknown as QuorumPeers, 2, { kind: "vote", ...request }, [], check);
}

Deno.test("sendToPeer: a voter that does not support pre-votes counts as granting one", async () => {
  const reply = await sendVote(true, new KafkaError("UNSUPPORTED_VERSION"));
  assertEquals(reply?.response, { kind: "vote", isGranted: true, epoch: 7, leaderId: -1 });
});

Deno.test("sendToPeer: no other failure counts as a vote or a pre-vote", async () => {
  await assertRejects(() => sendVote(false, new KafkaError("UNSUPPORTED_VERSION")), KafkaError);
  await assertRejects(() => sendVote(true, new KafkaError("INVALID_REQUEST")), KafkaError);
  await assertRejects(() => sendVote(true, new PeerUnreachableError("down")), PeerUnreachableError);
});
