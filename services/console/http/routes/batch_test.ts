import { assertEquals } from "../../../../lib/testing/assert.ts";
import { ConsoleNode } from "../testing/console_node.ts";

Deno.test("batch: returns a result for each operation and continues after a failure", async () => {
  await using api = await ConsoleNode.start();
  const operations = [
    { method: "POST", path: "/topics", body: { name: "a" } },
    { method: "POST", path: "/topics", body: { name: "a" } },
    { method: "POST", path: "/topics?dryRun=true", body: { name: "b", color: "red" } },
    { method: "GET", path: "/topics/a" },
    { method: "POST", path: "/batch", body: { operations: [] } },
    { method: "GET", path: "/groups/%zz" },
  ];
  const { status, body } = await api.request("POST", "/batch", { operations });
  assertEquals(status, 200);
  const found = body.results.map((each: { status: number; body: { error?: { name: string } } }) => [
    each.status,
    each.body.error?.name,
  ]);
  assertEquals(found, [
    [201, undefined],
    [409, "TOPIC_ALREADY_EXISTS"],
    [400, "INVALID_REQUEST"],
    [200, undefined],
    [404, "RESOURCE_NOT_FOUND"],
    [400, "INVALID_REQUEST"],
  ]);
  const asViewer = await api.request(
    "POST",
    "/batch",
    { operations: operations.slice(0, 1) },
    "view",
  );
  assertEquals(asViewer.body.results[0].status, 403);
});

Deno.test("reassignments: invalid requests are rejected, even in a dry run", async () => {
  await using api = await ConsoleNode.start();
  await api.request("POST", "/topics", { name: "a" });
  const move = (replicas: number[] | null) => ({
    partitions: [{ topic: "a", partition: 0, replicas }],
  });
  assertEquals((await api.request("GET", "/reassignments")).body.items, []);
  const plan = await api.request("POST", "/reassignments?dryRun=true", move([1]));
  assertEquals(plan.body.partitions, [{ topic: "a", partition: 0, before: [1], after: [1] }]);
  const invalid = await api.request("POST", "/reassignments?dryRun=true", move([1, 7]));
  assertEquals([invalid.status, invalid.body.error.name], [409, "INVALID_REPLICA_ASSIGNMENT"]);
  const none = await api.request("POST", "/reassignments", move(null));
  assertEquals(none.body.error.name, "NO_REASSIGNMENT_IN_PROGRESS");
});
