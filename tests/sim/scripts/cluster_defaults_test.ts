/** The replication defaults of a new cluster in every shape, without any replication config. */
import { readMinIsr } from "../../../client/admin/min_isr.ts";
import { readPartitions } from "../../../client/admin/reassignment/layout.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { bootstrapConfig, type Roles } from "../clusters/shape.ts";
import { CLIENT_PORT, Machine } from "../core/machine.ts";
import { Network } from "../core/network.ts";
import { SimulatedProcess } from "../core/simulated_process.ts";
import { runUntilDone, Simulation } from "../core/simulation.ts";

const CLIENT_ADDRESS = 101;
const SETTLE_MS = 1000;
const NO_DEFAULTS = { "min.insync.replicas": null, "default.replication.factor": null };

const ROLES: Record<string, Roles> = { x: "broker,controller", b: "broker", c: "controller" };

/**
 * Starts a node for each letter of `shape`, with the brokers one after the other. Returns the
 * replication factor and the minimum ISR of an automatically created topic and the internal ones.
 */
async function defaultsOf(shape: string, sim: Simulation, machines: Machine[]): Promise<string[]> {
  const network = new Network(sim);
  const ids = Array.from(shape, (_, i) => i + 1);
  const voters = ids.filter((id) => shape[id - 1] !== "b");
  for (const id of ids) {
    const roles = ROLES[shape[id - 1]];
    const config = { ...NO_DEFAULTS, ...roles === "broker" && bootstrapConfig(voters) };
    machines.push(new Machine(sim, network, id, voters, undefined, { roles, config }));
  }
  await Promise.all(voters.map((id) => machines[id - 1].start()));
  for (const machine of machines) await machine.start();
  await sim.sleep(SETTLE_MS);
  const { clock } = sim;
  using client = new ClusterClient({
    bootstrapServers: `10.0.0.${shape.search(/[xb]/) + 1}:${CLIENT_PORT}`,
    clock,
    connect: network.connect({ machine: CLIENT_ADDRESS, process: new SimulatedProcess(clock) }),
  });
  await client.request(Metadata, { topics: [{ name: "t" }], allowAutoTopicCreation: true });
  for (const keyType of [0, 1]) {
    await client.request(FindCoordinator, { keyType, coordinatorKeys: ["k"] });
  }
  await sim.sleep(SETTLE_MS);
  const topics = ["t", GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC];
  const partitions = await readPartitions(client);
  const minIsr = await readMinIsr(client, topics);
  return topics.map((name) => {
    const replicas = partitions.find(({ topic }) => topic === name)?.replicas;
    return replicas === undefined ? "missing" : `${replicas.length}/${minIsr.get(name)}`;
  });
}

const REPLICATED = ["3/2", "3/2", "3/2"];
const UNREPLICATED = ["1/1", "1/1", "1/1"];

/** With several voters, the coordinators' topics wait for three brokers, as in Kafka. */
const WAITING = ["1/1", "missing", "missing"];

/** In a shape, `x` is a combined node, `b` a broker and `c` a dedicated controller. */
const SHAPES: Record<string, string[]> = {
  xxx: REPLICATED,
  xxxxx: REPLICATED,
  xxxb: REPLICATED,
  xbb: REPLICATED,
  cbbb: REPLICATED,
  cccbbb: REPLICATED,
  x: UNREPLICATED,
  cb: UNREPLICATED,
  cbb: UNREPLICATED,
  xx: WAITING,
  cccb: WAITING,
};

for (const [shape, expected] of Object.entries(SHAPES)) {
  Deno.test(`cluster defaults: the shape ${shape} gets the replicas and minimums ${expected}`, async () => {
    const sim = new Simulation(1, new Map());
    const machines: Machine[] = [];
    try {
      const found = defaultsOf(shape, sim, machines);
      await runUntilDone(sim, found.then((defaults) => assertEquals(defaults, expected)));
    } finally {
      for (const machine of machines) machine.crash("killed");
    }
  });
}
