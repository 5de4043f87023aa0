import { assertEquals } from "../../../lib/testing/assert.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { addTopic, produceRecords } from "../../../tests/support/topics.ts";
import { CONSOLE } from "../mount.ts";

Deno.test("purge and produce previews apply the configs of each partition's leader", async () => {
  const strict: Record<string, string> = {
    "log.cleanup.policy": "compact",
    "message.max.bytes": "500",
  };
  const options = { httpAddress: "127.0.0.1:0", mounts: [{ ...CONSOLE, http2: undefined }] };
  await using cluster = await TestCluster.start(2, (id) => id === 2 ? strict : {}, options);
  const { httpUrl, serviceHost } = cluster.nodes[0].broker!;
  using client = serviceHost.internalClient("test");
  await addTopic(client, "orders", { replicas: [[1], [2]] });
  // Producing waits until both leaders are ready.
  const first = { key: new Uint8Array(1), value: null, timestamp: Date.now() };
  for (const partition of [0, 1]) await produceRecords(client, "orders", [first], partition);

  const errorOf = async (
    method: string,
    query: string,
    record?: object,
  ): Promise<string | null> => {
    const response = await fetch(`${httpUrl}/api/v1/topics/orders/records?dryRun=true${query}`, {
      method,
      headers: { "content-type": "application/json" },
      body: record && JSON.stringify({ records: [record] }),
    });
    return (await response.json()).error?.name ?? null;
  };
  const errorsOf = (partition: number): Promise<(string | null)[]> =>
    Promise.all([
      errorOf("DELETE", `&partition=${partition}`),
      errorOf("POST", "", { partition, value: { data: "no key" } }),
      errorOf("POST", "", { partition, key: { data: "k" }, value: { data: "x".repeat(600) } }),
    ]);
  assertEquals(await errorsOf(0), [null, null, null]);
  assertEquals(await errorsOf(1), ["POLICY_VIOLATION", "INVALID_RECORD", "MESSAGE_TOO_LARGE"]);
  assertEquals(await errorOf("DELETE", ""), "POLICY_VIOLATION");
});
