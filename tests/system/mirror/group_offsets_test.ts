/** The tests run copy rounds themselves, instead of waiting for the node's periodic ones. */
import type { Services } from "../../../broker/dispatch/services.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { alterShareOffsets, shareOffsets } from "../../../client/admin/share_groups.ts";
import { createPartitions } from "../../../client/admin/topics.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { readMirrorReports } from "../../../client/mirror/reports.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { until, waitFor } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetDelete } from "../../../protocol/messages/47_offset_delete.ts";
import { JoinGroup } from "../../../protocol/messages/11_join_group.ts";
import { LeaveGroup } from "../../../protocol/messages/13_leave_group.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../protocol/messages/28_txn_offset_commit.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { CopyRound } from "../../../server/mirror/groups/copy_round.ts";
import { job, joinStreams, QUICK_GROUPS } from "../../support/group_fixtures.ts";
import { changeState, promoteDirectly } from "../../support/mirror/direct_promotion.ts";
import { MirrorPair, type PairNode } from "../../support/mirror/mirror_pair.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";

/** Mirrors the topics `a` and `b`, with ten records each. */
async function startPair(): Promise<MirrorPair> {
  const pair = await MirrorPair.start({ mirror: QUICK_GROUPS });
  for (const topic of ["a", "b"]) {
    await addTopic(pair.source.client, topic);
    await produceRecords(pair.source.client, topic, Array.from({ length: 10 }, (_, i) => job(i)));
  }
  await pair.startMirror();
  await pair.caughtUp();
  return pair;
}

const servicesOf = ({ mirror }: MirrorPair): Services => mirror.node.broker["services"];

function copy(pair: MirrorPair): Promise<CopyRound> {
  return waitFor(async () => {
    const round = new CopyRound(servicesOf(pair), pair.source.client, pair.mirror.client);
    await round.run();
    return round.problem === null && round.partitions.size > 0 ? round : null;
  });
}

async function commit(
  { client }: PairNode,
  group: string,
  topic: string,
  offset: number,
): Promise<void> {
  assertEquals(
    await commitOffsets(client, group, [{
      topic,
      partition: 0,
      offset,
      leaderEpoch: 0,
      metadata: "m",
    }]),
    [],
  );
}

const offsetOf = async ({ client }: PairNode, group: string, topic = "a") =>
  (await committedOffsets(client, group)).get(`${topic}-0`)?.offset;

/** Returns a client that passes each response of an API to `intercept` first. */
function intercepting(
  { address }: PairNode,
  name: string,
  intercept: (response: object) => unknown,
): ClusterClient {
  const client = new ClusterClient({ bootstrapServers: address, retryTimeoutMs: 0 });
  const send = client.sendToNode.bind(client);
  client.sendToNode = async (node, api, body, versionMax) => {
    const response = await send(node, api, body, versionMax);
    if (api.name === name) await intercept(response);
    return response;
  };
  return client;
}

Deno.test("mirror groups: offsets are copied without epochs, capped, backward, and only if changed", async () => {
  await using pair = await startPair();
  const { source, mirror } = pair;
  for (const [offset, expected] of [[7, 7], [99, 10], [2, 2]]) {
    await commit(source, "g", "a", offset);
    await alterShareOffsets(source.client, "jobs", [{ topic: "a", partition: 0, offset }]);
    await copy(pair);
    assertEquals([...(await committedOffsets(mirror.client, "g")).values()], [
      { topic: "a", partition: 0, offset: expected, leaderEpoch: null, metadata: "m" },
    ]);
    assertEquals((await shareOffsets(mirror.client, "jobs"))[0].startOffset, expected);
  }
  const logEnd = () => listOffset(mirror.client, "__consumer_offsets", 0, LATEST);
  const before = await logEnd();
  await copy(pair);
  assertEquals(await logEnd(), before);
});

function initProducer(client: ClusterClient) {
  const transactionalId = "t";
  return client.withRetries(async () => {
    await client.coordinator(transactionalId, "transaction");
    const response = await client.request(InitProducerId, {
      transactionalId,
      transactionTimeoutMs: 60_000,
    });
    requireNoError(response.errorCode);
    return { transactionalId, ...response };
  }, 30_000);
}

Deno.test("mirror groups: no kind of commit by a non-member is replaced after a restart, unless it was aborted", async () => {
  await using pair = await startPair();
  const { source, mirror, mirror: { client } } = pair;
  const groups = ["plain", "large", "expiring", "committed", "aborted"];
  const advance = async (offset: number) => {
    for (const group of groups) await commit(source, group, "a", offset);
    await alterShareOffsets(source.client, "share", [{ topic: "a", partition: 0, offset }]);
    return await copy(pair);
  };
  await advance(3);
  const offset = { topic: "a", partition: 0, offset: 6 };
  const topics = [{ name: "a", partitions: [{ partitionIndex: 0, committedOffset: 6 }] }];
  await commitOffsets(client, "plain", [offset]);
  await commitOffsets(client, "large", Array(1_500).fill(offset));
  await alterShareOffsets(client, "share", [offset]);
  const expiring = { groupId: "expiring", retentionTimeMs: 3_600_000, topics };
  await client.sendToCoordinator("expiring", OffsetCommit, expiring, 2);
  for (const groupId of ["aborted", "committed"]) {
    const producer = await initProducer(client);
    await client.sendToCoordinator(groupId, TxnOffsetCommit, { ...producer, groupId, topics }, 5);
    await client.request(EndTxn, { ...producer, committed: groupId === "committed" });
    await committedOffsets(client, groupId, { requireStable: true });
  }
  await mirror.restart();
  const { skipped } = await advance(4);
  assertEquals(await Promise.all(groups.map((group) => offsetOf(mirror, group))), [6, 6, 6, 6, 4]);
  assertEquals((await shareOffsets(client, "share"))[0].startOffset, 6);
  assertEquals(new Set(skipped.keys()), new Set(groups.with(-1, "share")));
});

Deno.test("mirror groups: a commit for a partition without an offset in the source is a difference, and a copy is deletable only after its source", async () => {
  await using pair = await MirrorPair.start();
  await addTopic(pair.source.client, "a");
  await createPartitions(pair.source.client, "a", 2);
  await commit(pair.source, "g", "a", 0);
  await pair.startMirror();
  await pair.caughtUp();
  await commitOffsets(pair.mirror.client, "g", [{ topic: "a", partition: 1, offset: 1 }]);
  assertEquals((await copy(pair)).skipped, new Map([["g", new Set(["a"])]]));

  const request = { groupId: "g", topics: [{ name: "a", partitions: [{ partitionIndex: 0 }] }] };
  const deleteCopy = () => pair.mirror.client.sendToCoordinator("g", OffsetDelete, request);
  assertEquals((await deleteCopy()).errorCode, ErrorCode.POLICY_VIOLATION);
  await pair.source.succeed("group", "delete", "g");
  await copy(pair);
  await until(async () => (await deleteCopy()).errorCode === ErrorCode.NONE);
});

async function joinAndLeave(client: ClusterClient): Promise<void> {
  const protocols = [{ name: "range", metadata: new Uint8Array(10) }];
  const join = {
    groupId: "classic",
    protocolType: "consumer",
    protocols,
    sessionTimeoutMs: 30_000,
    rebalanceTimeoutMs: 30_000,
  };
  const { memberId } = await client.sendToCoordinator("classic", JoinGroup, join, 3);
  await client.request(LeaveGroup, { groupId: "classic", members: [{ memberId }] });
  for (const memberEpoch of [0, -1]) {
    const member = { memberId: "AAAAAAAAAAAAAAAAAAAAAg", memberEpoch, subscribedTopicNames: ["a"] };
    const consumer = {
      ...member,
      groupId: "consumer",
      rebalanceTimeoutMs: 30_000,
      topicPartitions: [],
    };
    requireNoError((await client.request(ConsumerGroupHeartbeat, consumer)).errorCode);
    requireNoError(
      (await client.request(ShareGroupHeartbeat, { ...member, groupId: "share" })).errorCode,
    );
  }
}

Deno.test("mirror groups: every type of group starts from the copy, and is reported as stale after a restart", async () => {
  await using pair = await startPair();
  const { source, mirror } = pair;
  const groups = ["classic", "consumer", "streams"];
  const advance = async (offset: number) => {
    for (const topic of ["a", "b"]) {
      for (const group of groups) await commit(source, group, topic, offset);
      await alterShareOffsets(source.client, "share", [{ topic, partition: 0, offset }]);
    }
    return await copy(pair);
  };
  await advance(3);
  await promoteDirectly(mirror.client, "a");
  await joinAndLeave(mirror.client);
  await joinStreams(mirror.client, "streams", ["a"], false);
  await mirror.restart();
  const { skipped } = await advance(8);
  assertEquals(skipped, new Map([...groups, "share"].map((group) => [group, new Set(["b"])])));
  for (const group of groups) {
    assertEquals([await offsetOf(mirror, group), await offsetOf(mirror, group, "b")], [3, 3]);
  }
  assertEquals((await shareOffsets(mirror.client, "share")).map((each) => each.startOffset), [
    3,
    3,
  ]);
});

Deno.test("mirror groups: a response that is delayed past promotion never overwrites a local commit", async () => {
  await using pair = await startPair();
  const { source, mirror } = pair;
  await commit(source, "g", "a", 3);
  await copy(pair);
  const current = servicesOf(pair);
  const lagging: Services = Object.create(current, { image: { value: current.image } });
  const promoted = Promise.withResolvers<void>();
  let held = 0;
  const hold = () => {
    held++;
    return promoted.promise;
  };
  using slowSource = intercepting(source, "OffsetFetch", hold);
  using slowLeader = intercepting(mirror, "ListOffsets", hold);
  const rounds = [current, lagging].flatMap((services) => [
    new CopyRound(services, slowSource, mirror.client).run(),
    new CopyRound(services, source.client, slowLeader).run(),
  ]);
  await until(() => held === rounds.length);
  await promoteDirectly(mirror.client, "a");
  await commit(mirror, "g", "a", 9);
  promoted.resolve();
  await Promise.all(rounds);
  // A coordinator whose metadata lags can even start a round after the commit.
  await new CopyRound(lagging, source.client, mirror.client).run();
  assertEquals(await offsetOf(mirror, "g"), 9);
});

/** Copies only the group `new`, as if there were too many groups to name every partition for each. */
async function assertPendingInLargeCluster(pair: MirrorPair): Promise<void> {
  using source = intercepting(pair.source, "ListGroups", (response) => {
    const { groups } = response as { groups: { groupId: string }[] };
    groups.splice(0, Infinity, ...groups.filter(({ groupId }) => groupId === "new"));
  });
  const round = new CopyRound(servicesOf(pair), source, pair.mirror.client);
  round["stablePartitions"] = round["stablePartitions"].bind(round, 1_000_000);
  await round.run();
  assertMatch(`${round.problem}`, /group new .*UNSTABLE_OFFSET_COMMIT/);
}

Deno.test("mirror groups: the final copy is incomplete while a listing fails or a commit is pending", async () => {
  await using pair = await startPair();
  const { source, mirror } = pair;
  await commit(source, "g", "b", 1);
  await copy(pair);
  using loading = intercepting(
    source,
    "ListGroups",
    (response) => Object.assign(response, { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS }),
  );
  const round = new CopyRound(servicesOf(pair), loading, mirror.client);
  await round.run();
  assertMatch(`${round.problem}`, /Failed to list the source's groups/);

  const { client } = source;
  const producer = await initProducer(client);
  const topics = [{ name: "a", partitions: [{ partitionIndex: 0, committedOffset: 6 }] }];
  for (const groupId of ["g", "new"]) {
    await client.sendToCoordinator(groupId, TxnOffsetCommit, { ...producer, groupId, topics }, 5);
  }
  const revision = await changeState(mirror.client, "a", { kind: "seal", isForced: false });
  const report = async () => (await readMirrorReports(mirror.client))[0].report!.groups!;
  await until(async () => /UNSTABLE_OFFSET_COMMIT/.test(`${(await report()).problem}`));
  assert(((await report()).copiedAt[0] ?? -1) <= revision);
  await assertPendingInLargeCluster(pair);
  await client.request(EndTxn, { ...producer, committed: true });
  await until(async () => (await report()).copiedAt[0] > revision);
  assertEquals(await offsetOf(mirror, "g"), 6);
});

Deno.test("mirror groups: the retention of copied offsets starts after promotion", async () => {
  await using pair = await startPair();
  await commit(pair.source, "g", "a", 3);
  await copy(pair);
  const expiredAfter = (days: number) =>
    servicesOf(pair).groups.read("g", ({ offsets }) => {
      const environment = offsets["environment"];
      const now = () => systemClock.now() + days * 86_400_000;
      const context = { ...environment.context, now, earliest: now };
      const later: typeof offsets = Object.create(offsets, {
        environment: { value: { ...environment, context } },
      });
      return [...later.expire()].flatMap(({ records }) => records).length;
    });
  assertEquals([await expiredAfter(10), await expiredAfter(30)], [0, 0]);
  await promoteDirectly(pair.mirror.client, "a");
  assertEquals([await expiredAfter(31), await expiredAfter(37), await expiredAfter(39)], [0, 0, 1]);
});
