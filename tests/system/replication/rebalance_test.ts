/** Grows a cluster from one node to three and then four, with `cluster rebalance` after each step. */
import { readPartitions } from "../../../client/admin/reassignment/layout.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { guideLines, GuideMachines } from "../../support/guides/cluster_guide.ts";
import type { NodeProcess } from "../../support/processes/node_process.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { waitFor } from "../../../lib/testing/wait.ts";

const OFFSETS = "__consumer_offsets";
const TRANSACTIONS = "__transaction_state";
const GROUP_KEY = 0;
const TRANSACTION_KEY = 1;
const REBALANCE = "takhin cluster rebalance";
const NOTHING_MOVED = "Reassigned 0 partitions (0 new replicas) and elected 0 preferred leaders.\n";

/** Creates topics on a single node, and restarts it as the first of three with `properties`. */
async function grow(machines: GuideMachines, properties: readonly string[]): Promise<NodeProcess> {
  const single = await machines.startSingle();
  await machines.run("takhin topic create orders --partitions 8");
  await machines.run("takhin topic create payments --partitions 4");
  await single.withClient((client) =>
    client.withRetries(async () => {
      for (const keyType of [GROUP_KEY, TRANSACTION_KEY]) {
        const response = await client.request(FindCoordinator, { keyType, coordinatorKeys: ["a"] });
        requireNoError(response.coordinators[0].errorCode);
      }
    })
  );
  assertEquals(await single.stop(), 0);
  const first = await machines.start(1, properties);
  await Promise.all([2, 3].map((id) => machines.start(id, properties)));
  await waitForBrokers(first, 3);
  return first;
}

function waitForBrokers(node: NodeProcess, count: number): Promise<unknown> {
  return node.withClient((client) =>
    waitFor(async () => (await client.metadata([])).brokers.length === count, `${count} brokers`)
  );
}

/** Returns each topic's replication factors, and its sorted leader counts per broker. */
async function layoutOf(node: NodeProcess): Promise<string[]> {
  const partitions = await node.withClient((client) => readPartitions(client));
  return Array.from(Map.groupBy(partitions, ({ topic }) => topic), ([topic, ofTopic]) => {
    const factors = new Set(ofTopic.map(({ replicas }) => replicas.length));
    const led = Map.groupBy(ofTopic, ({ replicas }) => replicas[0]).values();
    return `${topic}: ${[...factors]} replicas, leaders ${
      Array.from(led, (each) => each.length).sort()
    }`;
  });
}

Deno.test("cluster rebalance: offers the default replication factor, and spreads each topic", async () => {
  await using directory = await TemporaryDirectory.create();
  await using machines = new GuideMachines(directory, {});
  const properties = await guideLines("From one node to three", "properties");
  const first = await grow(machines, properties);
  const command = `${REBALANCE} --replication-factor 3`;
  const offer = "Topics below their default replication factor: 4\n" +
    [OFFSETS, TRANSACTIONS, "orders", "payments"].map((topic) => `  ${topic}  1 of 3 replicas\n`)
      .join("") +
    `To raise them, run: ${command}\n`;
  assertStringIncludes(await machines.run(`${REBALANCE} --dry-run`), offer);
  await machines.run(command);
  assertEquals(await layoutOf(first), [
    `${OFFSETS}: 3 replicas, leaders 16,17,17`,
    `${TRANSACTIONS}: 3 replicas, leaders 16,17,17`,
    "orders: 3 replicas, leaders 2,3,3",
    "payments: 3 replicas, leaders 1,1,2",
  ]);

  const shared = properties.filter((line) =>
    !/^(process\.roles|(advertised\.)?listeners)=/.test(line)
  );
  await machines.start(4, [...shared, "process.roles=broker", "listeners=PLAINTEXT://127.0.0.1:0"]);
  await waitForBrokers(first, 4);
  await machines.run(REBALANCE);
  assertEquals(await layoutOf(first), [
    `${OFFSETS}: 3 replicas, leaders 12,12,13,13`,
    `${TRANSACTIONS}: 3 replicas, leaders 12,12,13,13`,
    "orders: 3 replicas, leaders 2,2,2,2",
    "payments: 3 replicas, leaders 1,1,1,1",
  ]);
  assertEquals(await machines.run(REBALANCE), NOTHING_MOVED);
});

Deno.test("cluster rebalance: if only internal topics are below their default, raises only those", async () => {
  await using directory = await TemporaryDirectory.create();
  await using machines = new GuideMachines(directory, {});
  const properties = await guideLines("From one node to three", "properties");
  const first = await grow(machines, [...properties, "default.replication.factor=1"]);
  await machines.run("takhin topic create wide --partitions 3 --replication-factor 2");
  await machines.run(REBALANCE);
  const command = `${REBALANCE} --replication-factor default`;
  const { partitions, belowDefault } = JSON.parse(await machines.run(`${REBALANCE} --json`));
  const topics = [OFFSETS, TRANSACTIONS].map((topic) => (
    { topic, replicationFactor: 1, defaultReplicationFactor: 3 }
  ));
  assertEquals(partitions, []);
  assertEquals(belowDefault, { topics, command });
  await machines.run(command);
  assertEquals(await layoutOf(first), [
    `${OFFSETS}: 3 replicas, leaders 16,17,17`,
    `${TRANSACTIONS}: 3 replicas, leaders 16,17,17`,
    "orders: 1 replicas, leaders 2,3,3",
    "payments: 1 replicas, leaders 1,1,2",
    "wide: 2 replicas, leaders 1,1,1",
  ]);
  assertEquals(await machines.run(REBALANCE), NOTHING_MOVED);
});
