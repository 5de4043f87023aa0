import { runToCompletion } from "../../lib/async/steps.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import { BACKOFF_MS, following, TestFollower } from "../testing/test_follower.ts";
import { batchAt, imageOf } from "../testing/test_partition.ts";
import { FollowerSession } from "./follower_session.ts";

const NODE = 1;
const REPLICAS = [NODE, 2, 3];
const INDEXES = [0, 1, 2];

function ledBy(leader: number, epoch: number): PartitionImage {
  return imageOf({
    replicas: REPLICAS,
    isr: REPLICAS,
    leader,
    leaderEpoch: epoch,
    partitionEpoch: epoch,
  });
}

/** Fails the requests in flight, because each retry lists all partitions of its fetcher. */
async function fetchedPartitions(follower: TestFollower): Promise<string[]> {
  await follower.failFetches();
  await follower.run(BACKOFF_MS);
  return follower.fetches.flatMap(({ leader, request }) =>
    request.topics.flatMap(({ partitions }) => partitions)
      .map((each) => describeFetch(each.partition, leader, each.currentLeaderEpoch))
  ).sort();
}

function describeFetch(index: number, leader: number, epoch: number): string {
  return `partition ${index} from broker ${leader} in epoch ${epoch}`;
}

Deno.test("ReplicaFetchers: a partition is fetched only from its current leader, after any elections and removals", async () => {
  const changes = fc.array(fc.record({
    index: fc.constantFrom(...INDEXES),
    leader: fc.constantFrom<number | "removed">(...REPLICAS, NO_LEADER, "removed"),
  }));
  await fc.assert(
    fc.asyncProperty(changes, async (changes) => {
      const follower = new TestFollower();
      const partitions = INDEXES.map(() => follower.open({ image: ledBy(NO_LEADER, 0) }));
      const expected = new Map<number, string>();
      for (const [epoch, { index, leader }] of changes.entries()) {
        expected.delete(index);
        if (leader === "removed") follower.fetchers.remove(partitions[index]);
        else {
          partitions[index].applyImage(ledBy(leader, epoch));
          follower.fetchers.update(partitions[index]);
          const isFollower = leader !== NODE && leader !== NO_LEADER;
          if (isFollower) expected.set(index, describeFetch(index, leader, epoch));
        }
        assertEquals(await fetchedPartitions(follower), [...expected.values()].sort());
      }
    }),
    { numRuns: scaled(50), seed: 1 },
  );
});

Deno.test("ReplicaFetchers: the read timeout grows with the partitions that a reconnect would fetch again", async () => {
  const follower = new TestFollower();
  for (const leader of [2, 2, 3]) {
    follower.fetchers.update(follower.open({ image: ledBy(leader, 0) }));
  }
  await fetchedPartitions(follower);
  assertEquals(follower.fetches.map(({ leader, graceMs }) => [leader, graceMs]), [[2, 2], [3, 1]]);
});

Deno.test("ReplicaFetchers: the maximum lag is 0 only if the follower is fetching and in the ISR", async () => {
  const follower = new TestFollower();
  const partition = follower.open({ image: ledBy(NO_LEADER, 0) });
  const respond = async (errorCode: number, highWatermark: number) => {
    await fetchedPartitions(follower);
    await follower.respond({ errorCode, highWatermark });
  };
  const apply = (image: PartitionImage) => {
    partition.applyImage(image);
    follower.fetchers.update(partition);
  };
  const steps: [string, () => unknown, number | null][] = [
    ["no response yet", () => apply(ledBy(2, 0)), null],
    ["idle", () => respond(ErrorCode.NONE, 0), 0],
    ["connection lost", () => fetchedPartitions(follower), null],
    ["reconnected", () => respond(ErrorCode.NONE, 0), 0],
    ["partition error", () => respond(ErrorCode.KAFKA_STORAGE_ERROR, -1), null],
    ["recovered", () => respond(ErrorCode.NONE, 0), 0],
    ["left the ISR", () => apply({ ...ledBy(2, 0), isr: [2, 3], partitionEpoch: 1 }), null],
    ["throttled", () => respond(ErrorCode.NONE, 70), 70],
    ["new leader", () => apply(ledBy(3, 2)), null],
    ["its log is shorter", () => respond(ErrorCode.NONE, 50), 50],
    ["suspended", () => follower.fetchers.remove(partition), null],
    ["elected", () => apply(ledBy(NODE, 3)), 0],
  ];
  for (const [name, step, expected] of steps) {
    await step();
    assertEquals(runToCompletion(follower.fetchers.maxLag([partition])), expected, name);
  }
});

Deno.test("ReplicaFetchers: if a bug leaves a removed partition in the session, its response is rejected and logged", async () => {
  const { node: follower, partition } = await following();
  const undo = patchMethod(FollowerSession, "remove", () => () => {})();
  try {
    follower.fetchers.remove(partition);
  } finally {
    undo();
  }
  await follower.respond({});
  assertMatch(follower.problems.join(), /only a followed partition is fetched/);
  assertEquals(await fetchedPartitions(follower), []);
});

Deno.test("ReplicaFetchers: if a bug leaves an unwritten partition in the session, no request is sent", async () => {
  const { node } = await following();
  node.logs.failOn("write", "topic-0", "ENOSPC");
  const undo = patchMethod(FollowerSession, "remove", () => () => {})();
  await node.respond({ records: batchAt(0) }).finally(undo);
  assertMatch(node.problems.join(), /a fetch offset acknowledges only flushed records/);
  assertEquals(node.fetchOffsets, {});
});

Deno.test("ReplicaFetchers: a suspended replica is not fetched, because it would rejoin the ISR", async () => {
  const { node, partition } = await following();
  for (const isSuspended of [true, false]) {
    node.disks.isSuspended = () => isSuspended;
    node.fetchers.update(partition);
    assertEquals((await fetchedPartitions(node)).length, isSuspended ? 0 : 1);
  }
});
