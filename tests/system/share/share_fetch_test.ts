/** ShareFetch and ShareAcknowledge on a real node: sessions, waiting, and the start offset. */
import { SESSION_PARTITIONS_MAX } from "../../../broker/share/leader/sessions.ts";
import { ShareFetchOperation } from "../../../broker/share/leader/share_fetch.ts";
import { patchMethod } from "../../../lib/testing/patches.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { AlterClientQuotas } from "../../../protocol/messages/49_alter_client_quotas.ts";
import { ShareFetch } from "../../../protocol/messages/78_share_fetch.ts";
import {
  EVICTABLE,
  failureOf,
  isEvictable,
  RENEW_EXEMPT,
  REQUEST_FAILURES,
  type Tagged,
  wasReleased,
} from "../../../protocol/share_exemption.ts";
import { sleep } from "../../support/sleep.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import {
  ACCEPT,
  FOREVER_MS,
  REJECT,
  RELEASE,
  RENEW,
  ShareNode,
  WireMember,
} from "./wire_member.ts";

const produce = ({ admin }: ShareNode, ...values: string[]) =>
  produceBatch(admin, "t", batchOf(values));

const summary = (node: ShareNode) => node.services.sharePersister.readSummary(node.key);

Deno.test("share fetch: members get disjoint records, and acknowledgements survive a crash", async () => {
  await using node = await ShareNode.start();
  for (const values of [["a", "b"], ["c", "d"], ["e"]]) await produce(node, ...values);
  const a = await node.member("a");
  const b = await node.member("b");
  const first = await a.fetch({ maxRecords: 1 });
  assertEquals([first.ranges, first.values], [["0-1#1"], ["a", "b"]]);
  const second = await b.fetch({ maxRecords: 1, shareAcquireMode: 1 });
  assertEquals([second.ranges, second.values], [["2-2#1"], ["c", "d"]]);
  assertEquals(await b.acknowledge([[0, 1, ACCEPT]]), "INVALID_RECORD_STATE");
  assertEquals(await b.acknowledge([[2, 2, RENEW]]), "INVALID_REQUEST");
  assertEquals(await b.acknowledge([[2, 2, RENEW]], { isRenewAck: true }), "NONE");
  assertEquals(await b.acknowledge([[2, 2, REJECT]]), "NONE");
  assertEquals(await a.acknowledge([[0, 1, RELEASE, ACCEPT]]), "NONE");
  await node.node.restart({ crash: true });
  assertEquals(await (await node.member("c")).ranges(), ["0-0#2", "3-4#1"]);
});

Deno.test("share fetch: the next request ends the wait only for Takhin's client, whenever it arrives", async () => {
  await using node = await ShareNode.start();
  const connection = await ClientConnection.connect({ host: "127.0.0.1", port: node.node.port });
  using _ = { [Symbol.dispose]: () => connection.close() };
  const sendNext = () => connection.request(ApiVersions, 0, {});
  const fetch = (memberId: string, shareSessionEpoch: number, tagged: Tagged) =>
    connection.request(ShareFetch, 2, {
      groupId: "g",
      memberId,
      shareSessionEpoch,
      maxWaitMs: FOREVER_MS,
      maxRecords: 1,
      batchSize: 1,
      topics: [{ topicId: node.topicId, partitions: [{ partitionIndex: 0 }] }],
      ...tagged,
    });
  for (const [epoch, isWaiting] of [false, true, false].entries()) {
    const fetched = fetch("ours", epoch, { unknownTaggedFields: REQUEST_FAILURES });
    if (isWaiting) await node.untilWaiting(1);
    await sendNext();
    assertEquals(failureOf(await fetched) !== undefined, epoch === 0);
  }
  const responses = Promise.all([fetch("other", 0, {}), sendNext()]);
  await node.untilWaiting(1);
  await produce(node, "a");
  const [response] = await responses;
  assertEquals(response.responses[0].partitions[0].acquiredRecords.length, 1);
  assertEquals(failureOf(response), undefined);
});

Deno.test("share sessions: epochs and the session limit are enforced", async () => {
  await using node = await ShareNode.start({ broker: { "group.share.max.share.sessions": "1" } });
  const a = await node.member("a");
  const b = await node.member("b");
  const errorOf = async (member: WireMember, options: Parameters<WireMember["fetch"]>[0]) =>
    (await member.fetch({ maxWaitMs: 0, ...options })).error;
  assertEquals(await errorOf(a, { shareSessionEpoch: 1 }), "SHARE_SESSION_NOT_FOUND");
  const open = { shareSessionEpoch: 0 };
  assertEquals(await errorOf(a, { ...open, acks: [[0, 0, ACCEPT]] }), "INVALID_REQUEST");
  assertEquals(await errorOf(a, { ...open, memberId: "x".repeat(37) }), "INVALID_REQUEST");
  assertEquals(await errorOf(a, { ...open, isRenewAck: true }), "INVALID_REQUEST");
  assertEquals(await errorOf(a, open), "NONE");
  assertEquals(await errorOf(a, { shareSessionEpoch: 2 }), "INVALID_SHARE_SESSION_EPOCH");
  assertEquals(await a.acknowledge([], open), "INVALID_SHARE_SESSION_EPOCH");
  assertEquals(await errorOf(b, { ...open, maxWaitMs: 1 }), "SHARE_SESSION_LIMIT_REACHED");
  assertEquals(await a.close(), "NONE");
  assertEquals(await errorOf(b, open), "NONE");
});

Deno.test("share sessions: at the limit, an evictable session yields to another unless it has acquired records", async () => {
  await using node = await ShareNode.start({ broker: { "group.share.max.share.sessions": "2" } });
  const evictable = { unknownTaggedFields: EVICTABLE };
  const errorOfNew = async (memberId: string, options: Tagged = {}) =>
    (await (await node.member(memberId)).fetch({ maxWaitMs: 0, ...options })).error;
  await produce(node, "a");
  const busy = await node.member("busy");
  assert(!isEvictable(await busy.request(evictable)));
  const idle = await node.member("idle");
  assert(isEvictable(await idle.request({ ...evictable, maxWaitMs: 0 })));
  const waiting = idle.ranges(evictable);
  await node.untilWaiting(1);
  assertEquals(node.services.shareLeader.sessions.budgets[0].used, 1);
  assertEquals(await errorOfNew("evictable", evictable), "SHARE_SESSION_LIMIT_REACHED");
  assertEquals(await errorOfNew("assigned"), "NONE");
  assertEquals(await waiting, []);
  assertEquals((await idle.fetch(evictable)).error, "SHARE_SESSION_NOT_FOUND");
  assertEquals(await errorOfNew("late"), "SHARE_SESSION_LIMIT_REACHED");
  assertEquals(await busy.acknowledge([[0, 0, ACCEPT]]), "NONE");
});

Deno.test("share sessions: a retry that is given back keeps its count and its release, and a crash withdraws the release", async () => {
  await using node = await ShareNode.start();
  await produce(node, "a");
  // This session keeps the share-partition loaded.
  const failing = await node.member("failing");
  await failing.ranges();
  await failing.acknowledge([[0, 0, RELEASE]]);
  const acquireExempt = async (memberId: string) => {
    const member = await node.member(memberId);
    const { responses } = await member.request({ unknownTaggedFields: REQUEST_FAILURES });
    const [range] = responses[0].partitions[0].acquiredRecords;
    assertEquals(await member.acknowledge([[0, 0, RENEW_EXEMPT]], { isRenewAck: true }), "NONE");
    return { member, delivery: { count: range.deliveryCount, wasReleased: wasReleased(range) } };
  };
  // This exceeds the delivery limit.
  for (let i = 0; i < 6; i++) {
    const { member, delivery } = await acquireExempt(`busy-${i}`);
    assertEquals(delivery, { count: 2, wasReleased: true });
    await member.close();
  }
  (await acquireExempt("crashing")).member.client.close();
  assertEquals((await acquireExempt("next")).delivery, { count: 2, wasReleased: false });
});

Deno.test("share sessions: a restart keeps the records, and closing releases those of forgotten partitions", async () => {
  await using node = await ShareNode.start();
  await produce(node, "a", "b");
  const old = await node.member("a");
  const a = await node.member("a");
  const b = await node.member("b");
  assertEquals(await old.ranges(), ["0-1#1"]);
  const abandoned = old.ranges();
  await node.untilWaiting(1);
  assertEquals([await a.ranges({ maxRecords: 0 }), await abandoned], [[], []]);
  old.client.close();
  const forgottenTopicsData = [{ topicId: node.topicId, partitions: [0] }];
  assertEquals(await a.ranges({ topics: [], forgottenTopicsData }), []);
  assertEquals(await a.acknowledge([[0, 0, ACCEPT]]), "NONE");
  const waiting = b.ranges();
  await node.untilWaiting(1);
  await a.close();
  assertEquals(await waiting, ["1-1#2"]);
});

Deno.test("waiting share fetches: are served in order, and only while there are records", async () => {
  await using node = await ShareNode.start();
  const members = await Promise.all(["a", "gone", "b", "c"].map((id) => node.member(id)));
  const fetches: Promise<string[] | null>[] = [];
  for (const member of members) {
    fetches.push(member.ranges({ maxRecords: 1, shareAcquireMode: 1 }).catch(() => null));
    await node.untilWaiting(fetches.length);
  }
  members[1].client.close();
  await node.untilWaiting(3);
  await produce(node, "x", "y");
  assertEquals(await Promise.all(fetches.slice(0, 3)), [["0-0#1"], null, ["1-1#1"]]);
  await node.untilWaiting(1);
  await members[0].acknowledge([[0, 0, RELEASE]]);
  assertEquals(await fetches[3], ["0-0#2"]);
  const waiting = members[0].ranges();
  members[2].client.close();
  assertEquals(await waiting, ["1-1#2"]);
});

Deno.test("waiting share fetches: wake when the window moves, a backoff ends, or MinBytes is reached", async () => {
  await using node = await ShareNode.start();
  await node.configure({ "share.partition.max.record.locks": "100" });
  await produce(node, ...Array<string>(100).fill("x"));
  await produce(node, "y");
  const a = await node.member("a");
  const b = await node.member("b");
  assertEquals(await a.ranges(), ["0-99#1"]);
  const blocked = b.ranges();
  await node.untilWaiting(1);
  await a.acknowledge([[0, 99, ACCEPT]]);
  assertEquals(await blocked, ["100-100#1"]);

  await node.configure({ "takhin.share.retry.backoff.ms": "20" });
  assertEquals(await b.ranges({ acks: [[100, 100, RELEASE]] }), ["100-100#2"]);

  const large = a.ranges({ minBytes: 1000 });
  await node.untilWaiting(1);
  await produce(node, "small");
  await produce(node, "z".repeat(1000));
  assertEquals(await large, ["101-102#1"]);
  await produce(node, "small");
  assertEquals(await a.ranges({ minBytes: 1000, maxWaitMs: 5 }), ["103-103#1"]);
});

Deno.test("share.auto.offset.reset: the start offset is stored before anything is acknowledged", async () => {
  await using node = await ShareNode.start({ startOffset: -1 });
  await produce(node, "old");
  const cases = [["latest", 1], ["earliest", 0], ["by_duration:PT1S", 1], [
    "by_duration:P9999D",
    0,
  ]];
  for (const [i, [reset, startOffset]] of cases.entries()) {
    await node.services.sharePersister.initialize(node.key, i + 2, -1);
    await node.configure({ "share.auto.offset.reset": String(reset) });
    const member = await node.member("a");
    await member.fetch({ maxWaitMs: 0 });
    await member.close();
    await node.untilUnloaded();
    assertEquals((await summary(node)).startOffset, startOffset, String(reset));
  }
});

Deno.test("share fetch: a new member gets the reset offsets, even if an old session remains", async () => {
  await using node = await ShareNode.start();
  await produce(node, "a", "b");
  const old = await node.member("old");
  await old.ranges();
  await old.acknowledge([[0, 1, ACCEPT]]);
  await node.services.sharePersister.initialize(node.key, 2, 1);
  const member = await node.member("new");
  assertEquals(await member.ranges(), ["1-1#1"]);

  await node.services.sharePersister.initialize(node.key, 3, 0);
  assertEquals(await member.acknowledge([[1, 1, ACCEPT]]), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(await member.ranges(), ["0-1#1"]);
});

Deno.test("share fetch: waits at a start offset beyond the log end, and skips deleted records", async () => {
  await using node = await ShareNode.start({ startOffset: 2 });
  const member = await node.member("a");
  const waiting = member.ranges();
  await node.untilWaiting(1);
  await produce(node, "a", "b", "c");
  assertEquals(await waiting, ["2-2#1"]);

  await produce(node, "d", "e", "f");
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 5 }] }];
  await node.admin.request(DeleteRecords, 2, { topics, timeoutMs: 10_000 });
  await waitUntil(async () => (await summary(node)).startOffset === 5);
  assertEquals(await member.ranges({ acks: [[2, 2, ACCEPT]] }), ["5-5#1"]);
});

Deno.test("share fetch: an unknown, uninitialized or deleted partition fails alone", async () => {
  await using node = await ShareNode.start({ partitions: 2 });
  await produce(node, "a");
  const member = await node.member("a");
  await member.ranges();
  await member.acknowledge([[0, 0, RELEASE]]);
  const topics = [
    { topicId: "AAAAAAAAAAAAAAAAAAAABw", partitions: [{ partitionIndex: 0 }] },
    { topicId: node.topicId, partitions: [{ partitionIndex: 9 }] },
  ];
  const { responses } = await member.request({ topics });
  assertEquals(
    responses.flatMap(({ partitions }) => partitions)
      .map((each) => [each.errorCode, each.acquiredRecords.length]).sort(),
    [[0, 1], [ErrorCode.UNKNOWN_TOPIC_ID, 0], [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0]],
  );
  const second = [{ topicId: node.topicId, partitions: [{ partitionIndex: 1 }] }];
  const other = await node.member("b");
  assertEquals((await other.fetch({ topics: second })).error, "UNKNOWN_SERVER_ERROR");

  const waiting = (await node.member("c")).fetch();
  await node.untilWaiting(1);
  await node.admin.request(DeleteTopics, 6, { topics: [{ name: "t" }], timeoutMs: 10_000 });
  assertEquals((await waiting).error, "UNKNOWN_TOPIC_ID");
  await node.untilUnloaded();
});

Deno.test("share fetch: a client over its quota acquires nothing", async () => {
  await using node = await ShareNode.start();
  for (let i = 0; i < 2; i++) await produce(node, "x".repeat(50_000));
  const entity = [{ entityType: "client-id", entityName: "slow" }];
  const ops = [{ key: "consumer_byte_rate", value: 100 }];
  await node.admin.request(AlterClientQuotas, 1, { entries: [{ entity, ops }] });
  await waitUntil(() => node.services.quotas.areEnabled);
  const slow = async (id: string) =>
    await new WireMember(await node.node.connect("slow"), node.topicId, id).request({
      unknownTaggedFields: REQUEST_FAILURES,
    });
  const first = await slow("a");
  assertEquals(first.responses[0].partitions[0].acquiredRecords.length, 1);
  const second = await slow("b");
  assert(first.throttleTimeMs > 0 && second.throttleTimeMs > 0);
  assertEquals(second.responses[0].partitions[0].acquiredRecords, []);
  assert(failureOf(second) !== undefined, "a throttled session also learns that its fetches yield");
  assertEquals(await (await node.member("c")).ranges(), ["1-1#1"]);
});

Deno.test("share fetch: a batch that overdraws the quota does not block another member's small batch", async () => {
  await using node = await ShareNode.start();
  await produce(node, "x".repeat(500_000));
  await produce(node, "small");
  const entity = [{ entityType: "client-id", entityName: "slow" }];
  const ops = [{ key: "consumer_byte_rate", value: 1000 }];
  await node.admin.request(AlterClientQuotas, 1, { entries: [{ entity, ops }] });
  await waitUntil(() => node.services.quotas.areEnabled);
  for (const [id, range] of [["a", "0-0#1"], ["b", "1-1#1"]]) {
    const member = new WireMember(await node.node.connect("slow"), node.topicId, id);
    assertEquals(await member.ranges(), [range]);
  }
});

Deno.test("share fetch: waiting fetches share one quota, and their throttle time is far below a lock's duration", async () => {
  await using node = await ShareNode.start({ broker: { "quota.window.num": "600" } });
  const entity = [{ entityType: "client-id", entityName: "slow" }];
  const ops = [{ key: "consumer_byte_rate", value: 10 }];
  await node.admin.request(AlterClientQuotas, 1, { entries: [{ entity, ops }] });
  await waitUntil(() => node.services.quotas.areEnabled);
  const fetches = ["a", "b", "c"].map(async (id) =>
    await new WireMember(await node.node.connect("slow"), node.topicId, id)
      .request({ maxRecords: 1, shareAcquireMode: 1 })
  );
  await node.untilWaiting(fetches.length);
  await produce(node, ...fetches.map(() => "x".repeat(50_000)));
  const responses = await Promise.all(fetches);
  const acquired = responses.flatMap((each) =>
    each.responses[0]?.partitions[0].acquiredRecords ?? []
  );
  assertEquals(acquired.length, 1);
  assertEquals(responses.map(({ throttleTimeMs }) => throttleTimeMs), [1_000, 1_000, 1_000]);
});

Deno.test("share fetch: a large batch blocks its client beyond the quota's windows, until the quota changes", async () => {
  await using node = await ShareNode.start({ broker: { "quota.window.num": "1" } });
  const setQuota = (value: number) => {
    const entity = [{ entityType: "client-id", entityName: "slow" }];
    const ops = [{ key: "consumer_byte_rate", value }];
    return node.admin.request(AlterClientQuotas, 1, { entries: [{ entity, ops }] });
  };
  await setQuota(10);
  await waitUntil(() => node.services.quotas.areEnabled);
  for (let i = 0; i < 2; i++) await produce(node, "x".repeat(50_000));
  const slow = new WireMember(await node.node.connect("slow"), node.topicId, "a");
  assertEquals(await slow.ranges(), ["0-0#1"]);
  // The only window, which lasts a second, no longer contains the batch afterward.
  await sleep(1_100);
  const { responses, throttleTimeMs } = await slow.request();
  assertEquals({ responses, throttleTimeMs }, { responses: [], throttleTimeMs: 1_000 });
  await setQuota(1_000_000);
  await waitUntil(async () => (await slow.ranges()).length > 0);
});

Deno.test("share fetch: after a pause, the partition that is verified first does not starve the others", async () => {
  await using node = await ShareNode.start({ partitions: 2 });
  const { services: { sharePersister, shareLeader }, topicId, admin } = node;
  await sharePersister.initialize({ ...node.key, partition: 1 }, 1, 0);
  const member = await node.member("slow");
  const topics = [{ topicId, partitions: [{ partitionIndex: 0 }, { partitionIndex: 1 }] }];
  await member.request({ topics, maxWaitMs: 0 });
  const sources = [...shareLeader.partitions.all()];
  await waitUntil(() => sources.every(({ loaded }) => loaded !== null));
  for (const partition of [0, 1]) await produceBatch(admin, "t", batchOf(["a"]), { partition });
  const remoteCoordinator = Promise.withResolvers<void>();
  const readSummary = sharePersister.readSummary.bind(sharePersister);
  sharePersister.readSummary = async (key) => {
    if (key.partition === 1) await remoteCoordinator.promise;
    return readSummary(key);
  };
  for (const source of sources) source["lastUsedMs"] = -Infinity;
  const fetching = member.request();
  await waitUntil(() => sources.filter(({ isVerifying }) => isVerifying).length === 1);
  remoteCoordinator.resolve();
  const { responses: [{ partitions }] } = await fetching;
  assertEquals(partitions.map(({ acquiredRecords }) => acquiredRecords.length), [1, 1]);
});

Deno.test("waiting share fetches: an append wakes only as many as can acquire records", async () => {
  await using node = await ShareNode.start();
  const members = await Promise.all(Array.from({ length: 50 }, (_, i) => node.member(`${i}`)));
  const fetches = members.map((member) => member.ranges({ maxRecords: 1, shareAcquireMode: 1 }));
  await node.untilWaiting(members.length);
  let wakeups = 0;
  const restore = patchMethod(ShareFetchOperation, "serve", (original) =>
    function (source) {
      wakeups++;
      return original.call(this, source);
    })();
  try {
    await produce(node, "a", "b");
    await node.untilWaiting(members.length - 2);
  } finally {
    restore();
  }
  assertEquals(wakeups, 2);
  await produce(node, ...Array<string>(members.length - 2).fill("x"));
  assertEquals(new Set((await Promise.all(fetches)).flat()).size, members.length);
});

Deno.test("share fetch: MaxRecords applies to all partitions together, and their order rotates", async () => {
  await using node = await ShareNode.start({ partitions: 2 });
  await node.services.sharePersister.initialize({ ...node.key, partition: 1 }, 1, 0);
  const member = await node.member("a");
  const partitions = [{ partitionIndex: 0 }, { partitionIndex: 1 }];
  await member.request({ topics: [{ topicId: node.topicId, partitions }], maxWaitMs: 0 });
  await waitUntil(() => node.services.shareLeader.partitions.all().every((each) => each.loaded));
  for (const partition of [0, 1]) {
    await produceBatch(node.admin, "t", batchOf(["a", "b", "c"]), { partition });
  }
  const fetch = async (maxRecords: number) => {
    const options = { topics: [], maxRecords, shareAcquireMode: 1, maxWaitMs: 0 };
    const { responses: [{ partitions }] } = await member.request(options);
    return partitions.flatMap(({ partitionIndex, acquiredRecords }) =>
      acquiredRecords.map((each) => `${partitionIndex}: ${each.firstOffset}-${each.lastOffset}`)
    ).sort();
  };
  assertEquals([await fetch(1), await fetch(1)], [["1: 0-0"], ["0: 0-0"]]);
  assertEquals(await fetch(3), ["0: 1-1", "1: 1-2"]);
});

Deno.test("share sessions: one with too many partitions is closed", async () => {
  await using node = await ShareNode.start();
  const partitions = Array.from({ length: SESSION_PARTITIONS_MAX + 1 }, (_, partitionIndex) => (
    { partitionIndex }
  ));
  const member = await node.member("a");
  const { error } = await member.fetch({ topics: [{ topicId: node.topicId, partitions }] });
  assertEquals(error, "SHARE_SESSION_LIMIT_REACHED");
  const { sessions } = node.services.shareLeader;
  await waitUntil(() => sessions.size === 0 && sessions.partitionCount === 0);
});

Deno.test("share fetch: continues if the partition that is verified last has lost its records", async () => {
  await using node = await ShareNode.start({ partitions: 2 });
  const { services: { sharePersister, shareLeader }, topicId, admin } = node;
  await sharePersister.initialize({ ...node.key, partition: 1 }, 1, 0);
  const member = await node.member("slow");
  const other = await node.member("other");
  const topics = [{ topicId, partitions: [{ partitionIndex: 1 }] }];
  for (const each of [member, other]) await each.request({ topics, maxWaitMs: 0 });
  await member.request({ maxWaitMs: 0 });
  const sources = [...shareLeader.partitions.all()];
  await waitUntil(() => sources.every(({ loaded, isVerifying }) => loaded && !isVerifying));
  for (const partition of [0, 1]) await produceBatch(admin, "t", batchOf(["a"]), { partition });
  const remoteCoordinator = Promise.withResolvers<void>();
  const readSummary = sharePersister.readSummary.bind(sharePersister);
  sharePersister.readSummary = async (key) => {
    if (key.partition === 1) await remoteCoordinator.promise;
    return readSummary(key);
  };
  for (const source of sources) source["lastUsedMs"] = -Infinity;
  const fetching = member.ranges();
  await waitUntil(() => sources.filter(({ isVerifying }) => isVerifying).length === 1);
  assertEquals(await other.ranges({ topics, maxWaitMs: 0 }), ["0-0#1"]);
  remoteCoordinator.resolve();
  assertEquals(await fetching, ["0-0#1"]);
});
