import { assertEquals } from "../../lib/testing/assert.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { ClusterClient } from "../cluster.ts";
import { checkForNewLeader } from "./deposed_leader.ts";

const KNOWN_EPOCH = 5;
const TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAg";

const topicsAt = (leaderEpoch: number, topicId = TOPIC_ID) => [{
  name: "t",
  topicId,
  partitions: [{ partitionIndex: 0, leaderId: 0, leaderEpoch, replicaNodes: [0, 1, 2] }],
}];

/** The topics in a follower's Metadata response. */
const VIEWS = {
  "an earlier epoch": topicsAt(KNOWN_EPOCH - 1),
  "the same epoch": topicsAt(KNOWN_EPOCH),
  "a later epoch": topicsAt(KNOWN_EPOCH + 1),
  "a re-created topic": topicsAt(KNOWN_EPOCH + 1, "AAAAAAAAAAAAAAAAAAAAAw"),
  "no topic": [],
};

type View = keyof typeof VIEWS;

/** Returns the result of the check, and the leader epoch that the client knows afterward. */
async function check(views: readonly View[]): Promise<[boolean, number]> {
  await using leader = FakeBroker.listen();
  await using first = FakeBroker.listen();
  await using second = FakeBroker.listen();
  const all = [leader, first, second];
  const brokers = all.map(({ port }, nodeId) => ({ nodeId, host: "127.0.0.1", port }));
  for (const [id, view] of (["the same epoch", ...views] as const).entries()) {
    all[id].on(Metadata, () => ({ brokers, topics: VIEWS[view] }));
  }
  using cluster = new ClusterClient({ bootstrapServers: leader.address });
  const hasNewLeader = await checkForNewLeader(cluster, await cluster.topic("t"), [0]);
  return [hasNewLeader, (await cluster.topic("t")).partitions[0].leaderEpoch];
}

Deno.test("checkForNewLeader: adopts the metadata of any follower that has a later epoch, and of no other", async () => {
  const names = Object.keys(VIEWS) as View[];
  for (const views of names.flatMap((first) => names.map((second) => [first, second]))) {
    const isDeposed = views.includes("a later epoch");
    const expected = [isDeposed, isDeposed ? KNOWN_EPOCH + 1 : KNOWN_EPOCH];
    assertEquals(await check(views), expected, views.join(" and "));
  }
});
