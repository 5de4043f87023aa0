/**
 * Prepares the initial disks of all histories: a cluster with topics, after a graceful shutdown.
 */
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { runUntilDone, Simulation } from "../core/simulation.ts";
import { Machine, NODE_IDS } from "../core/machine.ts";
import { Network } from "../core/network.ts";
import { SimulatedClient } from "../clients/simulated_client.ts";

export interface PreparedCluster {
  readonly disks: ReadonlyMap<number, MemoryFiles>;
  /** The wall-clock time of the shutdown. Histories start at this time. */
  readonly endMs: number;
}

/** The partition count of each topic. */
const TOPICS: Readonly<Record<string, number>> = {
  "a": 2,
  "b": 1,
  "__consumer_offsets": 1,
  "__transaction_state": 1,
};

export async function prepareCluster(): Promise<PreparedCluster> {
  const sim = new Simulation(0, new Map());
  const network = new Network(sim);
  const machines = NODE_IDS.map((id) =>
    new Machine(sim, network, id, NODE_IDS, new MemoryFiles(() => sim.clock.now()))
  );
  const client = new SimulatedClient(sim, network, 9, NODE_IDS);
  await runUntilDone(
    sim,
    (async () => {
      await Promise.all(machines.map((machine) => machine.start()));
      await createTopics(client);
      for (const machine of machines) await machine.stop();
    })(),
  );
  return {
    disks: new Map(machines.map(({ id, disk }) => [id, disk])),
    endMs: sim.clock.now(),
  };
}

async function createTopics(client: SimulatedClient): Promise<void> {
  const topics = Object.entries(TOPICS).map(([name, numPartitions]) => ({
    name,
    numPartitions,
    replicationFactor: NODE_IDS.length,
    configs: name.startsWith("__") ? [{ name: "cleanup.policy", value: "compact" }] : [],
  }));
  const [response] = await client.send(1, CreateTopics, 7, [{ topics, timeoutMs: 1000 }]);
  const codes = response?.topics.map(({ errorCode }) => errorCode) ?? [ErrorCode.REQUEST_TIMED_OUT];
  const failed = codes.find((code) => code !== ErrorCode.NONE);
  if (failed !== undefined) throw new Error(`CreateTopics: ${errorName(failed)}`);
}
