/** Runs a history of `takhin/queue` on three nodes whose clocks agree. */
import { inNextIteration } from "../../../../lib/async/clock.ts";
import { replace } from "../../../../lib/testing/patches.ts";
import type { PreparedCluster } from "../../clusters/prepared_cluster.ts";
import { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { allOf } from "../../core/overrides.ts";
import { runHistory, type Simulation } from "../../core/simulation.ts";
import { ClientProcess, simulatedRuntime } from "../client/client_process.ts";

const PRODUCER_MACHINE = 200;
export const WORKER_MACHINE = 201;

const HISTORY_MS_MAX = 400_000;

/** Idle nodes cause most of the cost of a long history. */
const CONFIG = {
  "group.initial.rebalance.delay.ms": "100",
  "broker.heartbeat.interval.ms": "1000",
  "replica.fetch.wait.max.ms": "1000",
  "replica.lag.time.max.ms": "3000",
  "replica.socket.timeout.ms": "3000",
};

/** Returns the event log. `run` is called in the producer's process. */
export async function runQueueHistory(
  sim: Simulation,
  prepared: PreparedCluster,
  name: string,
  run: (cluster: SimulatedCluster) => Promise<void>,
): Promise<string> {
  const cluster = new SimulatedCluster(sim, prepared);
  const undo = allOf(
    simulatedRuntime(sim),
    () => replace(Date, "now", { value: () => sim.clock.now() }),
    () => replace(Math, "random", { value: () => sim.between(0, 999) / 1000 }),
  )();
  try {
    for (const machine of cluster.machines) {
      Object.assign(machine.config, CONFIG);
      // Delays and backoffs follow the brokers' clocks, and are checked to the millisecond.
      machine.hasClockSkew = false;
      machine.start();
    }
    const producer = new ClientProcess(cluster.network, "producer", PRODUCER_MACHINE);
    return await runHistory(sim, name, producer.enter(() => run(cluster)), HISTORY_MS_MAX);
  } finally {
    cluster.abandon();
    // Pending continuations must not see the real clock and network.
    await new Promise<void>(inNextIteration);
    undo();
  }
}
