import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { Vote } from "../../protocol/messages/52_vote.ts";
import { BeginQuorumEpoch } from "../../protocol/messages/53_begin_quorum_epoch.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { METADATA_TOPIC_ID } from "../../raft/log/raft_log.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";

const topicName = "__cluster_metadata";

async function startWithController() {
  const node = await TestBroker.start({
    "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
  });
  const port = Number(node.broker.boundAddresses[1].split(":").at(-1));
  return { node, client: await WireClient.connect(port) };
}

/** Builds a Vote request from a candidate that claims a much higher epoch and offset. */
function voteOf(replicaId: number, clusterId: string) {
  const position = { replicaEpoch: 1000, lastOffsetEpoch: 999, lastOffset: 1_000_000 };
  const partitions = [{ partitionIndex: 0, replicaId, ...position, preVote: false }];
  return { clusterId, voterId: 1, topics: [{ topicName, partitions }] };
}

Deno.test("quorum: rejects requests from another cluster, and a non-voter cannot depose the leader", async () => {
  const { node, client } = await startWithController();
  await using _node = node;
  using _client = client;
  const { clusterId } = node.broker;
  const otherCluster = await client.request(Vote, 2, voteOf(1, "another"));
  assertEquals(otherCluster.errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID);

  const { topics: [{ partitions: [vote] }] } = await client.request(Vote, 2, voteOf(99, clusterId));
  assertEquals([vote.voteGranted, vote.leaderId, vote.leaderEpoch], [false, 1, 1]);
  const claim = { partitionIndex: 0, leaderId: 99, leaderEpoch: 1000 };
  await client.request(BeginQuorumEpoch, 1, {
    clusterId,
    topics: [{ topicName, partitions: [claim] }],
    leaderEndpoints: [],
  });
  const request = { topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }] };
  const { topics: [{ partitions: [quorum] }] } = await client.request(DescribeQuorum, 2, request);
  assertEquals([quorum.leaderId, quorum.leaderEpoch], [1, 1]);
});

Deno.test("quorum: an observer can fetch the metadata log from the leader", async () => {
  const { node, client } = await startWithController();
  await using _node = node;
  using _client = client;
  const fetchFrom = async (currentLeaderEpoch: number) => {
    const position = { fetchOffset: 0, lastFetchedEpoch: 0, partitionMaxBytes: 1 << 20 };
    const partitions = [{ partition: 0, currentLeaderEpoch, ...position }];
    const { responses } = await client.request(Fetch, 18, {
      replicaState: { replicaId: 7 },
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topicId: METADATA_TOPIC_ID, partitions }],
      forgottenTopicsData: [],
    });
    return responses[0].partitions[0];
  };
  const { records, highWatermark } = await fetchFrom(1);
  assertEquals([...batchesOf(records!)].at(-1)!.nextOffset, highWatermark);
  assert(highWatermark > 0);
  const futureEpoch = await fetchFrom(5);
  const { leaderId, leaderEpoch } = futureEpoch.currentLeader;
  assertEquals([futureEpoch.errorCode, leaderId, leaderEpoch], [
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    1,
    1,
  ]);
});
