import { assertEquals } from "../../../../lib/testing/assert.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { type ApiResponse, ConsoleNode } from "../testing/console_node.ts";

async function failure(response: Promise<ApiResponse>): Promise<unknown[]> {
  const { status, body: { error } } = await response;
  return [status, error?.name, error?.field];
}

Deno.test("reassignment routes", async (t) => {
  await using api = await ConsoleNode.start();
  const post = (path: string, body: object) => api.request("POST", `/reassignments/${path}`, body);
  await api.request("POST", "/topics", { name: "a" });

  await t.step(
    "an impossible drain is explained by a dry run, and rejected otherwise",
    async () => {
      const { body: { impossible, planId } } = await post("drain?dryRun=true", { broker: 1 });
      assertEquals([impossible.code, impossible.values.topic, planId], [
        "tooFewBrokers",
        "a",
        null,
      ]);
      assertEquals(await failure(post("drain", { broker: 1, planId: "x" })), [
        409,
        "INVALID_REPLICATION_FACTOR",
        undefined,
      ]);
      assertEquals(await failure(post("drain", { broker: 7, planId: "x" })), [
        404,
        "BROKER_ID_NOT_REGISTERED",
        "broker",
      ]);
    },
  );

  await t.step("a plan runs only with the ID of its preview", async () => {
    for (const path of ["rebalance", "elect-leaders"]) {
      const { body: { planId } } = await post(`${path}?dryRun=true`, {});
      assertEquals(await failure(post(path, {})), [400, "INVALID_REQUEST", "planId"]);
      assertEquals(await failure(post(path, { planId: "old" })), [
        409,
        "INVALID_REQUEST",
        "planId",
      ]);
      const { status, body } = await post(path, { planId });
      assertEquals([status, body.dryRun, body.partitionsChanged], [200, false, 0]);
    }
  });

  await t.step("without a reassignment, there is nothing to cancel or to throttle", async () => {
    const none = [409, "NO_REASSIGNMENT_IN_PROGRESS", undefined];
    assertEquals((await api.request("GET", "/reassignments")).body.summary, null);
    assertEquals((await post("cancel", {})).body.canceled, 0);
    assertEquals(
      await failure(post("cancel", { partitions: [{ topic: "a", partition: 0 }] })),
      none,
    );
    assertEquals(
      await failure(api.request("PUT", "/reassignments/throttle", { throttleBytesPerSecond: 1e6 })),
      none,
    );
  });
});

Deno.test("replication throttles: leftovers are listed and removed", async () => {
  await using api = await ConsoleNode.start();
  const configs = { "leader.replication.throttled.replicas": "0:1" };
  await api.request("POST", "/topics", { name: "a", configs });
  await api.request("PATCH", "/configs/broker/1", {
    configs: { "follower.replication.throttled.rate": "5000" },
  });
  const list = async () => (await api.request("GET", "/replication-throttles")).body;
  await waitUntil(async () => (await list()).brokers.length > 0);
  await api.request("DELETE", "/replication-throttles?dryRun=true");
  assertEquals(await list(), {
    brokers: [{ broker: 1, leaderBytesPerSecond: null, followerBytesPerSecond: 5000 }],
    topics: [{ topic: "a", leaderReplicas: "0:1", followerReplicas: null }],
    missingBrokers: [],
    isLeftover: true,
  });
  await api.request("DELETE", "/replication-throttles");
  await waitUntil(async () => !(await list()).isLeftover);
});
