import { commitOffsets } from "../../../../client/admin/group_offsets.ts";
import { alterShareOffsets } from "../../../../client/admin/share_groups.ts";
import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import {
  acquire,
  job,
  joinStreams,
  QUICK_GROUPS,
  setGroupConfig,
} from "../../../../tests/support/group_fixtures.ts";
import { ScrapedMetrics } from "../../../../tests/support/scraped_metrics.ts";
import { addTopic, produceRecords } from "../../../../tests/support/topics.ts";
import type { Notice } from "../../api/common.ts";
import type { Config } from "../../api/configs.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const HOUR_MS = 3_600_000;

/** Job `n` is `5 - n` hours old, and is a batch. */
async function start(): Promise<ConsoleNode> {
  const api = await ConsoleNode.start(QUICK_GROUPS);
  using client = api.client();
  await addTopic(client, "jobs");
  for (let n = 0; n < 5; n++) {
    await produceRecords(client, "jobs", [job(n, Date.now() - (5 - n) * HOUR_MS)], 0);
  }
  return api;
}

const hours = (seconds: number) => Math.round(seconds / 3_600);

Deno.test("share groups: lag omits finished records, and time lag starts at the oldest unfinished one", async () => {
  await using api = await start();
  const get = async (path: string) => (await api.request("GET", path, undefined, "view")).body;
  await using held = await acquire(() => api.client(), "workers", "jobs", 4);
  const { consumer, records } = held;
  await consumer.acknowledge(records[3], "accept");
  // The stored start offset stays 0 after this acknowledgement.
  await consumer.acknowledge(records[0], "accept");

  const { items: [row] } = await get("/groups?type=Share");
  assertEquals([row.members, row.topics, row.lag, hours(row.lagSeconds)], [1, 1, 3, 4]);
  assertEquals((await get("/groups?type=Consumer")).total, 0);
  assertEquals((await get("/topics/jobs/groups")).items[0].groupId, "workers");
  const { slowestGroup } = (await get("/topics")).items
    .find(({ name }: { name: string }) => name === "jobs");
  assertEquals([slowestGroup.lag, hours(slowestGroup.lagSeconds)], [3, 4]);

  const { partitions: [partition], share, problems } = await get("/groups/workers");
  assertEquals([partition.committed, partition.lag, partition.problems, problems], [
    "1",
    3,
    [],
    [],
  ]);
  assertEquals([share.deadLetterTopic, share.inFlightUnknown], [null, []]);
  const [{ firstOffset, state, deliveryCount, memberId }] = share.inFlight;
  assertEquals([firstOffset, state, deliveryCount], ["1", "acquired", 1]);
  assertEquals([share.inFlight.at(-1).lastOffset, memberId], ["2", consumer.memberId]);
  assertEquals((await get("/groups/workers/history")).samples, []);

  const metrics = await ScrapedMetrics.from(api.node.broker.httpUrl!);
  assertEquals(Object.values(metrics.family("kafka_consumergroup_lag")), [3]);
  assertEquals(Object.values(metrics.family("kafka_consumergroup_lag_sum")), [3]);
  assertEquals(metrics.value("takhin_share_dead_letter_blocked_partitions"), 0);
});

Deno.test("share groups: offsets can be reset and deleted, and the group can be deleted", async () => {
  await using api = await start();
  const path = "/groups/workers";
  const reset = async (target: object, share?: boolean) =>
    (await api.request("POST", `${path}/offsets`, { targets: [target], share }, "write")).body;
  await reset({ to: "offset", topic: "jobs", offset: "1" }, true);
  assertEquals((await reset({ to: "shift", by: "2" })).partitions, [
    { topic: "jobs", partition: 0, before: "1", after: "3", lag: 2 },
  ]);
  const { type, lag, problems } = (await api.request("GET", path)).body;
  assertEquals([type, lag, problems[0].code], ["Share", 2, "noMembers"]);
  const deleted = await api.request("DELETE", `${path}/offsets?topic=jobs`);
  assertEquals(deleted.body.partitions, [{ topic: "jobs", partition: 0, committed: "3" }]);
  assertEquals((await api.request("GET", path)).body.partitions, []);
  assertEquals((await api.request("DELETE", path)).status, 200);
  assertEquals((await api.request("GET", path)).status, 404);
});

Deno.test("share groups: the dead-letter and backoff configs are listed before they are set", async () => {
  await using api = await start();
  const path = "/configs/group/workers";
  const name = "takhin.share.retry.backoff.max.ms";
  const listed = async () =>
    ((await api.request("GET", path)).body.configs as Config[])
      .filter(({ name }) => /deadletter|backoff/.test(name));
  const defaults = await listed();
  assertEquals(defaults.map(({ value, type, isSet }) => [value, type, isSet]), [
    ["false", "BOOLEAN", false],
    ["", "STRING", false],
    ["", "STRING", false],
    ["300000", "INT", false],
    ["0", "INT", false],
  ]);
  assertMatch(
    JSON.stringify((await api.request("GET", "/configs/topic/jobs")).body),
    /errors.deadletterqueue.group.enable/,
  );
  const change = async (value: string | null) =>
    (await api.request("PATCH", path, { configs: { [name]: value } })).body.changes;
  assertEquals(await change("5"), [{ name, before: "300000", after: "5", sourceAfter: "group" }]);
  assertEquals((await listed()).map(({ isSet }) => isSet), [false, false, false, true, false]);
  assertEquals(await change(null), [{
    name,
    before: "5",
    after: "300000",
    sourceAfter: "default",
  }]);
});

Deno.test("share groups: the position of a replay does not rank as a lagging group", async () => {
  await using api = await start();
  using client = api.client();
  const get = async (path: string) => (await api.request("GET", path)).body;
  const at = (offset: number) => [{ topic: "jobs", partition: 0, offset }];
  await alterShareOffsets(client, "workers", at(3));
  await alterShareOffsets(client, "other.takhin-replay", at(0));
  for (const sort of ["lag", "lagSeconds"]) {
    assertEquals((await get(`/groups?sort=${sort}`)).items[0].groupId, "workers");
  }
  assertEquals((await get("/topics?q=jobs")).items[0].slowestGroup.groupId, "workers");
});

Deno.test("streams groups: the details have tasks, the topology, lag, and why a group is not ready", async () => {
  await using api = await start();
  using client = api.client();
  const get = async (path: string) => (await api.request("GET", path, undefined, "view")).body;
  const member = await joinStreams(client, "app", ["jobs"]);
  await joinStreams(client, "early", ["missing"], false);
  await commitOffsets(client, "app", [{ topic: "jobs", partition: 0, offset: 3 }], member);

  const { items: [row] } = await get("/groups");
  assertEquals([row.type, row.members, row.lag, hours(row.lagSeconds)], ["Streams", 1, 2, 2]);
  const { memberDetails: [{ streams }], topology, partitions: [partition] } = await get(
    "/groups/app",
  );
  assertEquals([streams.activeTasks, streams.endpoint], [["0_0"], "app-1:7000"]);
  assertEquals(topology.subtopologies[0].changelogTopics, ["app-counts-changelog"]);
  assertEquals([partition.memberId, partition.problems], [member.memberId, []]);
  assertMatch((await get("/groups/early")).problems[0].message, /topic of the topology is missing/);
  const metrics = await ScrapedMetrics.from(api.node.broker.httpUrl!, "?group=app");
  assertEquals(Object.values(metrics.family("kafka_consumergroup_lag")), [2]);
});

Deno.test("share groups: a blocked window and failing dead letters are diagnosed until they are fixed", async () => {
  await using api = await start();
  using client = api.client();
  const get = async () => (await api.request("GET", "/groups/workers")).body;
  const problems = async (): Promise<Notice[]> => (await get()).partitions[0].problems;
  await setGroupConfig(client, "workers", "share.partition.max.record.locks", "100");
  for (const length of [95, 10]) {
    await produceRecords(client, "jobs", Array.from({ length }, (_, n) => job(n)), 0);
  }
  await using held = await acquire(() => api.client(), "workers", "jobs", 100);
  const { consumer, records: [first, ...others] } = held;
  assertEquals(await problems(), []);
  assertEquals((await get()).share.warnings[0].code, "discardsRecords");
  await Promise.all(others.map((record) => consumer.acknowledge(record, "accept")));
  assertEquals((await problems()).map(({ code, values }) => [code, values.offset]), [[
    "windowBlocked",
    "0",
  ]]);

  await setGroupConfig(client, "workers", "errors.deadletterqueue.topic.name", "dlq.jobs");
  await consumer.acknowledge(first, "reject");
  assertMatch((await problems())[0].remedy!, /^Create the topic dlq.jobs/);
  await addTopic(client, "dlq.jobs", {
    configs: { "errors.deadletterqueue.group.enable": "true" },
  });
  await waitUntil(async () => (await problems()).length === 0);
  assertEquals((await get()).share.warnings[0].code, "deadLettersWithoutCopy");
});
