/** Faults between dedicated controllers and healthy brokers. No broker may be fenced. */
import { CLIENT_PORT } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";
import { SlowNodeFault } from "../../faults/slow_node.ts";
import { activeController } from "../operator/checks.ts";
import type { ClusterFactory } from "./cluster.ts";
import { expectNoReaction } from "./left_alone.ts";
import { evenTraffic } from "./load.ts";

/** With a heartbeat interval before it and a reconnect after it, an outage is shorter than a session. */
const OUTAGE_MS_MIN = 2000;
const OUTAGE_MS_MAX = 5000;

const FAILOVERS_MAX = 3;

/** The time that a new controller gets to probe the brokers. */
const TERM_MS_MAX = 3000;

const PACKET_LOSS_MS = 30_000;

/** Packets between the two groups are dropped, in one direction or in both. */
export function controllersIsolated(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster({ hasDedicatedControllers: true });
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    const dropped = sim.pick(["to and from", "to and from", "to", "from"] as const);
    sim.log(`packets ${dropped} the controllers are dropped`);
    for (const controller of cluster.controllers) {
      for (const broker of cluster.brokers) {
        if (dropped !== "from") cluster.network.block(broker.address, controller.address);
        if (dropped !== "to") cluster.network.block(controller.address, broker.address);
      }
    }
    await sim.sleep(sim.between(OUTAGE_MS_MIN, OUTAGE_MS_MAX));
    sim.log("the network heals");
  });
}

/** The active controller loses packets to and from all other nodes. */
export function controllerLossy(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster({ hasDedicatedControllers: true });
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    const { network, controller, machines, layout } = cluster;
    const peers = machines.filter((each) => each !== controller);
    const fault = new SlowNodeFault(network, "packetLoss", controller, peers, evenTraffic(layout));
    await fault.inject(sim.sleep(PACKET_LOSS_MS));
  });
}

/** A firewall rejects the controllers' connections to the brokers, and the controller fails over. */
export function controllersRejected(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster({ hasDedicatedControllers: true });
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    for (const controller of cluster.controllers) {
      for (const broker of cluster.brokers) {
        cluster.network.closePort(controller.address, broker.address, CLIENT_PORT, "reject");
      }
    }
    for (let remaining = sim.between(1, FAILOVERS_MAX); remaining > 0; remaining--) {
      const { controller } = cluster;
      if (sim.chance(70)) await controller.stop();
      else controller.crash("killed");
      await cluster.until(
        "another controller is elected",
        () => activeController(cluster) === undefined ? ["timed out"] : [],
      );
      await sim.sleep(sim.between(1, TERM_MS_MAX));
      await controller.start();
    }
  });
}
