import { fetchPartitions } from "../../../client/consumer/reader.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ScriptedCluster } from "../clusters/scripted_cluster.ts";

Deno.test("fetchPartitions() finds the new leader if the former one lags behind its offset", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [2, 3, 1]);
    const client = cluster.client();
    const fetchAt = (offset: number) => fetchPartitions(client, "t", new Map([[0, offset]]));
    try {
      await client.topic("t");
      await cluster.elect("t", [3, 2, 1]);
      await cluster.until("node 2 follows", () => cluster.leaderOf("t") === 3);
      await cluster.produce("t", ["a"]);
      cluster.network.block(3, 2);
      await cluster.produce("t", ["b", "c"]);
      assertEquals((await fetchAt(2)).get(0)!.nextOffset, 3);
      await assertRejects(() => fetchAt(9), KafkaError, "out of range");
    } finally {
      client.close();
    }
  }));
