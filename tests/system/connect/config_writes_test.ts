/** Connector configs stay consistent under concurrent writes on several nodes, compaction and failover. */
import { ClusterClient } from "../../../client/cluster.ts";
import {
  CONNECT_CONFIGS_TOPIC,
  CONNECT_STATUS_PARTITIONS,
} from "../../../config/internal_topics.ts";
import { ConfigStore } from "../../../connect/store/config_store.ts";
import { withTopicsReset } from "../../../connect/store/connector.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { ANONYMOUS } from "../../../security/principal.ts";
import type { NodeConnect } from "../../../server/connect/node_connect.ts";
import {
  connectorInfo,
  createConnector,
  deleteConnector,
  patchConfig,
} from "../../../services/connect/core/configs.ts";
import { ConnectState } from "../../../services/connect/core/connect_state.ts";
import {
  type ConnectContext,
  connectContext,
  findConnector,
} from "../../../services/connect/core/context.ts";
import { ConnectError } from "../../../services/connect/core/errors.ts";
import { resetActiveTopics, setTargetState } from "../../../services/connect/core/lifecycle.ts";
import { connectorOffsets, modifyOffsets } from "../../../services/connect/core/offsets.ts";
import { listPlugins, pluginKeys } from "../../../services/connect/core/plugins.ts";
import { type ConnectRequest, ROUTES } from "../../../services/connect/http/routes.ts";
import type { ServiceHost } from "../../../services/host.ts";
import { committedRecords } from "../../support/connect/connect_node.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";

const TOPIC_RESOURCE = 2;
const CONFIG = new Map([["connector.class", "Test"]]);
const VALID = {
  report: { configs: [] },
  connector: { type: "sink", pluginVersion: "1", taskCount: 2 },
};

/** Accepts every config without starting a worker, so that the writes really overlap. */
function contextOf(host: ServiceHost): ConnectContext {
  host.connect.runJob = () => Promise.resolve({ result: VALID });
  const caller = {
    principal: ANONYMOUS,
    role: "admin",
    host: "::1",
    port: 1,
    clientId: "t",
  } as const;
  return connectContext(host, caller);
}

const create = (context: ConnectContext, name: string) =>
  createConnector(context, name, CONFIG, "STOPPED");

async function statusesOf(operations: readonly Promise<unknown>[]): Promise<number[]> {
  const statuses = operations.map((operation) =>
    operation.then(() => 200, (error) => {
      if (error instanceof ConnectError) return error.status;
      throw error;
    })
  );
  return (await Promise.all(statuses)).sort();
}

async function resumeWaits([altering, resuming]: readonly ConnectContext[]): Promise<void> {
  await altering.state.configs.change(
    "a",
    (all) => ({ ...all.get("a")!, type: "source" as const }),
  );
  const fencing = Promise.withResolvers<void>();
  const fenced = Promise.withResolvers<void>();
  altering.host.connect.fenceTasks = () => {
    fencing.resolve();
    return fenced.promise;
  };
  const offsets = [{ partition: { file: "a" }, offset: { position: 1 } }];
  const altered = modifyOffsets(altering, "a", offsets);
  await fencing.promise;
  const paused = setTargetState(resuming, "a", "PAUSED");
  // A node applies its changes in order, so the first attempt of the pause precedes this one.
  await setTargetState(resuming, "b0", "STOPPED");
  const { targetState } = await findConnector(resuming, "a");
  fenced.resolve();
  assertEquals([targetState, ...await statusesOf([altered, paused])], ["STOPPED", 200, 200]);
  assertEquals(await connectorOffsets(resuming, "a"), offsets);
}

async function laterVersionIsReported([node, other]: readonly ConnectContext[]): Promise<void> {
  await node.state.configs.change("later", (all) => ({ ...all.get("b0")!, version: 2 }));
  const list = ROUTES.find(({ method, path }) => method === "get" && path === "/connectors")!;
  const get = async (query: string) =>
    (await list.run(other, { query: new URLSearchParams(query) } as ConnectRequest)).json();
  assert((await get("")).includes("later"));
  const { connector } = (await get("expand=status")).later.status;
  assertEquals(connector.state, "FAILED");
  assertStringIncludes(connector.trace, "format version 2");
  await waitUntil(() =>
    (other.host.connect as NodeConnect).localTasks().some(({ connector }) => connector === "later")
  );
  const changes = [create(other, "later"), resetActiveTopics(other, "later")];
  assertEquals(await statusesOf([connectorInfo(other, "later"), ...changes]), [409, 409, 409]);
  await deleteConnector(other, "later");
  assert(!(await get("")).includes("later"));
}

async function descriptionsAreCached(context: ConnectContext): Promise<void> {
  const { connect } = context.host;
  const { runJob } = connect;
  const jobs = { started: 0, running: 0, runningMax: 0 };
  connect.runJob = async () => {
    jobs.started++;
    jobs.runningMax = Math.max(jobs.runningMax, ++jobs.running);
    await context.state.connectors();
    jobs.running--;
    return { result: [] };
  };
  const describe = (i: number) => [listPlugins(context, true), pluginKeys(context, `P${i % 3}`)];
  await Promise.all(Array.from({ length: 200 }, (_, i) => describe(i)).flat());
  await listPlugins(context, false);
  connect.runJob = runJob;
  assertEquals(jobs, { started: 4, running: 0, runningMax: 1 });
}

async function hungBroker(cluster: TestCluster, { host }: ConnectContext): Promise<void> {
  const { bootstrapServers, connect: dial } = cluster.clientOptions;
  const hang = Promise.withResolvers<void>();
  const connect: typeof dial = async (address) => {
    if (address.port === cluster.clientPort(3)) await hang.promise;
    return await dial(address);
  };
  const bootstrap = bootstrapServers.split(",")[0];
  const internalClient = () => new ClusterClient({ bootstrapServers: bootstrap, connect });
  const schedule = (ms: number, run: () => void) => host.clock.schedule(Math.min(ms, 500), run);
  const { scheduler, logger, config } = host;
  const clock = { ...host.clock, schedule };
  const state = new ConnectState({ scheduler, logger, config, clock, internalClient } as never);
  const leaders = async () => {
    const statuses = await state.statuses(new Array(CONNECT_STATUS_PARTITIONS).keys());
    return [...new Set([...statuses.values()].map(({ leaderId }) => leaderId))].sort().join();
  };
  try {
    await waitUntil(async () => await leaders() === "1,2");
    hang.resolve();
    await waitUntil(async () => await leaders() === "1,2,3");
  } finally {
    state.close();
  }
}

Deno.test("Connect configs: concurrent writes on three nodes are applied one at a time", async (t) => {
  await using cluster = await TestCluster.start();
  const nodes = cluster.nodes.map(({ broker }) => contextOf(broker!.serviceHost));

  await t.step("of equal creations or deletions, exactly one succeeds", async () => {
    for (let round = 0; round < 3; round++) {
      assertEquals(await statusesOf(nodes.map((node) => create(node, "a"))), [200, 409, 409]);
      assertEquals(await statusesOf(nodes.map((node) => deleteConnector(node, "a"))), [
        200,
        404,
        404,
      ]);
    }
  });

  await t.step("patches lose no update, and every node reads them immediately", async () => {
    await create(nodes[0], "a");
    const keys = Array.from({ length: 12 }, (_, i) => `key${i}`);
    await Promise.all(keys.map((key, i) => patchConfig(nodes[i % 3], "a", new Map([[key, "x"]]))));
    for (const node of nodes) {
      const { config } = await connectorInfo(node, "a");
      assertEquals(keys.filter((key) => config[key] !== "x"), []);
    }
  });

  await t.step("connectors that are created concurrently get different partitions", async () => {
    await Promise.all(nodes.map((node, i) => create(node, `b${i}`)));
    const tasks = [...(await nodes[0].state.connectors()).values()].flatMap(({ tasks }) => tasks);
    assertEquals(new Set(tasks.map(({ partition }) => partition)).size, 8);
  });

  await t.step("a resume waits for an offset change on another node", () => resumeWaits(nodes));
  await t.step("a config of a later version is reported", () => laterVersionIsReported(nodes));
  await t.step("plugin descriptions share one worker", () => descriptionsAreCached(nodes[0]));
  await t.step("a hung broker hides only its own tasks", () => hungBroker(cluster, nodes[0]));

  await t.step("writes continue after the leader of the config topic shuts down", async () => {
    const { leader } = nodes[0].host.topics.get(CONNECT_CONFIGS_TOPIC)!.partitions[0];
    await cluster.nodes[leader - 1].broker!.close();
    cluster.nodes[leader - 1].broker = null;
    const others = nodes.filter(({ host }) => host.nodeId !== leader);
    assertEquals(await statusesOf(others.map((node) => create(node, "c"))), [200, 409]);
  });
});

Deno.test("Connect configs: a new reader has the same state after compaction, and can write", async () => {
  await using node = await TestBroker.start({ "log.cleaner.backoff.ms": "10" });
  const { serviceHost: host } = node.broker;
  const context = contextOf(host);
  await create(context, "deleted");
  using client = host.internalClient("test");
  const settings = { "segment.ms": "1", "min.cleanable.dirty.ratio": "0" };
  const configs = Object.entries(settings).map(([name, value]) => ({
    name,
    value,
    configOperation: 0,
  }));
  await client.request(IncrementalAlterConfigs, {
    resources: [{ resourceType: TOPIC_RESOURCE, resourceName: CONNECT_CONFIGS_TOPIC, configs }],
  });
  await create(context, "a");
  await create(context, "b");
  await deleteConnector(context, "deleted");
  await patchConfig(context, "a", new Map([["key", "x"]]));
  // The last segment is not compacted, so each poll that finds old records closes it.
  await waitUntil(
    async () => {
      const keys = (await committedRecords(client, CONNECT_CONFIGS_TOPIC))
        .flatMap(({ key, value }) => value === null ? [] : new TextDecoder().decode(key!));
      const isCompacted = !keys.includes("connector-deleted") &&
        keys.filter((key) => key === "connector-a").length === 1;
      if (!isCompacted) await context.state.configs.change("b", (all) => ({ ...all.get("b")! }));
      return isCompacted;
    },
    "compaction",
    { intervalMs: 250 },
  );

  const { clock, scheduler, logger } = host;
  const connect = () => host.internalClient("test");
  const store = new ConfigStore({ connect, clock, scheduler, logger, replicationFactor: () => 1 });
  try {
    assert(await store.catchUp());
    assertEquals(store.connectors, await context.state.connectors());
    await store.change("b", (all) => withTopicsReset(all.get("b")!));
    assertEquals((await context.state.connectors()).get("b")?.topicsEpoch, 1);
  } finally {
    store.close();
  }
});
