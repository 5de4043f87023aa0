/** What third-party clients learn about leaders and coordinators while a broker is fenced or isolated (ADR 69). */
import { brokerMetadata, unregisterBroker } from "../../../client/admin/brokers.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import { NoResponseError, type WireClient } from "../../support/wire_client.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { CONTROLLER_PORT, NODE_IDS } from "../core/machine.ts";

const SESSION_MS = 9_000;

/** Covers the interval between two fetches, and the latency of a request. */
const MARGIN_MS = 1_000;

const PAUSE_MS = 2_500;

const FAILED = 1;
const OBSERVER = 2;
const OTHERS = [2, 3];

const servicesOf = (cluster: ScriptedCluster, id: number) =>
  internalsOf(cluster.node(id).broker!).services;

function untilFenced(cluster: ScriptedCluster): Promise<void> {
  const isFenced = () => servicesOf(cluster, OBSERVER).image.brokers.get(FAILED)?.fenced ?? true;
  return cluster.until(`node ${FAILED} is fenced`, isFenced);
}

async function listedBy(cluster: ScriptedCluster, id: number): Promise<number[]> {
  using client = await cluster.connect(id);
  const { brokers } = await client.request(Metadata, 12, { topics: [] });
  return brokers.map(({ nodeId }) => nodeId).sort();
}

const FAILURES: Record<string, (cluster: ScriptedCluster) => void> = {
  "is killed": (cluster) => cluster.node(FAILED).crash("killed"),
  "is isolated": (cluster) => cluster.isolateFromPeers(FAILED),
};

for (const [name, inject] of Object.entries(FAILURES)) {
  Deno.test(`Metadata lists a broker that ${name} for the session timeout`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await cluster.createTopic("t");
      await cluster.sim.sleep(MARGIN_MS);
      inject(cluster);
      await cluster.sim.sleep(SESSION_MS - MARGIN_MS);
      assertEquals(await listedBy(cluster, OBSERVER), NODE_IDS);
      await cluster.sim.sleep(MARGIN_MS);
      await untilFenced(cluster);
      assertEquals(await listedBy(cluster, OBSERVER), OTHERS);
    }));
}

Deno.test("a fenced broker that Metadata lists has no role, and is hidden from Takhin's clients", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", ["a"]);
    cluster.node(FAILED).crash("killed");
    await untilFenced(cluster);
    using client = await cluster.connect(OBSERVER);
    const { controllerId, topics } = await client.request(Metadata, 12, { topics: null });
    const [{ leaderId, offlineReplicas }] = topics.find(({ name }) => name === "t")!.partitions;
    assert(OTHERS.includes(controllerId) && OTHERS.includes(leaderId));
    assertEquals(offlineReplicas, [FAILED]);
    const { brokers } = await client.request(DescribeCluster, 2, {});
    assertEquals(brokers.map(({ brokerId }) => brokerId).sort(), OTHERS);
    using external = cluster.client([OBSERVER]);
    using internal = cluster.node(OBSERVER).broker!.serviceHost.internalClient("test");
    for (const each of [external, internal]) {
      assertEquals((await each.nodes()).map(({ id }) => id).sort(), OTHERS);
    }
    assertEquals(await listedBy(cluster, OBSERVER), NODE_IDS);
  }));

const DEPARTURES: Record<string, (cluster: ScriptedCluster) => Promise<void>> = {
  "shuts down with leaderships": async (cluster) => {
    await cluster.createTopic("t");
    await cluster.stop(FAILED);
  },
  "shuts down without leaderships": (cluster) => cluster.stop(FAILED),
  "is unregistered": async (cluster) => {
    cluster.node(FAILED).crash("killed");
    await untilFenced(cluster);
    using client = cluster.client([OBSERVER]);
    await unregisterBroker(client, FAILED);
    const isUnregistered = () => !servicesOf(cluster, OBSERVER).image.brokers.has(FAILED);
    await cluster.until(`node ${FAILED} is unregistered`, isUnregistered);
  },
};

for (const [name, leave] of Object.entries(DEPARTURES)) {
  Deno.test(`Metadata immediately omits a broker that ${name}`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      const peers = cluster.node(OBSERVER).broker!["peers"];
      await cluster.until("it has responded", () => peers.lastResponseMs(FAILED) > -Infinity);
      await leave(cluster);
      await untilFenced(cluster);
      assertEquals(await listedBy(cluster, OBSERVER), OTHERS);
    }));
}

Deno.test("a broker that replays an old failure at startup does not list the failed broker", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    cluster.node(FAILED).crash("killed");
    await untilFenced(cluster);
    await cluster.sim.sleep(SESSION_MS);
    cluster.node(OBSERVER).crash("killed");
    await cluster.start(OBSERVER);
    await cluster.until(
      `node ${OBSERVER} lists itself`,
      async () => (await listedBy(cluster, OBSERVER)).includes(OBSERVER),
    );
    assertEquals(await listedBy(cluster, OBSERVER), OTHERS);
  }));

const metadataOf = (name: string) => (client: WireClient) =>
  client.request(Metadata, 12, { topics: [{ name }] });

const LOOKUPS: Record<string, (client: WireClient) => Promise<unknown>> = {
  "replicated topic": metadataOf("t"),
  "unreplicated topic": metadataOf("alone"),
  "all topics": (client) => client.request(Metadata, 12, { topics: null }),
  "brokers": (client) => client.request(Metadata, 12, { topics: [] }),
  "coordinator": (client) => client.request(FindCoordinator, 4, { coordinatorKeys: ["g"] }),
};

async function createTopics(cluster: ScriptedCluster): Promise<void> {
  for (const name of ["t", "__consumer_offsets"]) await cluster.createTopic(name);
  await cluster.createTopic("alone", [FAILED]);
}

/** Returns the names of the lookups on which the broker closes the connection. */
async function rejectedLookups(cluster: ScriptedCluster): Promise<string[]> {
  const outcomes = Object.entries(LOOKUPS).map(async ([name, lookUp]) => {
    using client = await cluster.connect(FAILED);
    try {
      await lookUp(client);
      return [];
    } catch (error) {
      if (!(error instanceof NoResponseError)) throw error;
      return [name];
    }
  });
  return (await Promise.all(outcomes)).flat();
}

Deno.test("an isolated broker disconnects the clients that look for its successor, until it rejoins", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await createTopics(cluster);
    cluster.isolateFromPeers(FAILED);
    await cluster.sim.sleep(SESSION_MS / 2);
    // The last running broker looks the same, and its clients still need the unreplicated topic.
    assertEquals(await rejectedLookups(cluster), ["replicated topic", "coordinator"]);
    using client = cluster.client([FAILED]);
    const { topics } = await brokerMetadata(client, (await client.nodes())[0], ["t"]);
    assertEquals(topics[0].partitions[0].leaderId, -1, "Takhin's clients get the diagnosis");
    cluster.network.heal();
    await cluster.inSync("t");
    await cluster.until(
      "it is in session",
      () => !servicesOf(cluster, FAILED).replicas.mayBeIsolated,
    );
    assertEquals(await rejectedLookups(cluster), []);
  }));

Deno.test("an isolated broker gives no leader hints, which would keep librdkafka from a lookup", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("led");
    await cluster.createTopic("elsewhere", OTHERS);
    const { image } = servicesOf(cluster, FAILED);
    const partitions = [{ partition: 0, partitionMaxBytes: 1000 }];
    const topics = ["led", "elsewhere"]
      .map((name) => ({ topicId: image.topicsByName.get(name)!.id, partitions }));
    using client = await cluster.connect(FAILED);
    const fetchHints = async () => {
      const { responses } = await client.request(Fetch, 16, { sessionEpoch: -1, topics });
      return responses.map(({ partitions: [{ errorCode, currentLeader }] }) =>
        `${errorName(errorCode)} ${currentLeader.leaderId}`
      );
    };
    cluster.isolateFromPeers(FAILED);
    await cluster.sim.sleep(SESSION_MS / 2);
    assertEquals(await fetchHints(), ["NOT_LEADER_OR_FOLLOWER -1", "NOT_LEADER_OR_FOLLOWER -1"]);
  }));

Deno.test("a broker that still replicates keeps its clients if the controllers and a follower are unreachable", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t", [FAILED, 3]);
    await cluster.createTopic("__consumer_offsets", [FAILED, 3]);
    await cluster.createTopic("healthy", [FAILED, 2]);
    for (const from of NODE_IDS) {
      for (const to of NODE_IDS) if (from !== to) cluster.network.block(from, to, CONTROLLER_PORT);
    }
    cluster.isolateFromPeers(3);
    await cluster.sim.sleep(SESSION_MS);
    assertEquals((await cluster.partition(FAILED, "t"))!.leaderId, -1);
    assertEquals(await rejectedLookups(cluster), []);
  }));

Deno.test("a broker responds to the lookups that arrive during its own pause", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await createTopics(cluster);
    cluster.node(FAILED).hang();
    const rejected = rejectedLookups(cluster);
    await cluster.sim.sleep(PAUSE_MS);
    cluster.node(FAILED).resume();
    assertEquals(await rejected, []);
  }));
