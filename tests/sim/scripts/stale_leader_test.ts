import type { ClusterClient } from "../../../client/cluster.ts";
import { Fetcher } from "../../../client/consumer/fetcher.ts";
import { fetchPartitions } from "../../../client/consumer/reader.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { CLIENT_ADDRESS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { CONTROLLER_PORT, NODE_IDS } from "../core/machine.ts";

const POLL_TIMEOUT_MS = 20_000;

/** Each reader returns the high watermark of the broker that served the offset, or "out of range". */
const READERS: Record<string, (client: ClusterClient, offset: number) => Promise<unknown>> = {
  "fetchPartitions()": (client, offset) =>
    fetchPartitions(client, "t", new Map([[0, offset]])).then(
      (fetched) => fetched.get(0)!.highWatermark,
      (error) => codeOf(error) === ErrorCode.OFFSET_OUT_OF_RANGE ? "out of range" : error,
    ),
  "Fetcher": async (cluster, offset) => {
    const fetcher = new Fetcher({ cluster });
    try {
      fetcher.assign([{ topic: "t", partition: 0, offset }]);
      const { fetched, outOfRange } = await fetcher.poll(POLL_TIMEOUT_MS);
      return outOfRange.length > 0 ? "out of range" : fetched[0]?.batches.highWatermark;
    } finally {
      fetcher.close();
    }
  },
};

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

for (const [name, read] of Object.entries(READERS)) {
  Deno.test(`${name} does not trust a deposed leader that also serves its metadata`, () =>
    ScriptedCluster.run({}, async (cluster) => {
      const controller = await cluster.activeController();
      const [deposed, other] = NODE_IDS.filter((id) => id !== controller);
      await cluster.createTopic("t", [deposed, controller, other]);
      await cluster.produce("t", ["a"]);
      using client = cluster.client([deposed]);
      await client.topic("t");
      cluster.network.block(controller, deposed, CONTROLLER_PORT);
      await cluster.elect("t", [controller, other, deposed]);
      using connection = await cluster.connect(controller);
      for (const value of ["b", "c"]) await produceBatch(connection, "t", batchOf([value]));
      assertEquals(cluster.replicaOn(deposed, "t")!.isLeader, true);

      assertEquals(await read(client, 2), 3);
      assertEquals(await read(client, 9), "out of range");
    }));

  Deno.test(`${name} trusts the leader if it cannot reach the other replicas`, () =>
    ScriptedCluster.run({}, async (cluster) => {
      await cluster.createTopic("t", [1, 2, 3]);
      using client = cluster.client([1]);
      for (const id of [2, 3]) cluster.network.block(CLIENT_ADDRESS, id);
      assertEquals(await read(client, 9), "out of range");
    }));
}
