/** The machines, network and invariants that every scenario runs on. */
import { BrokenPromiseError, type World } from "../core/simulation.ts";
import { Invariants } from "../checks/invariants.ts";
import { IN_SYNC_MIN, Machine } from "../core/machine.ts";
import { Moves } from "../clients/reassigner.ts";
import { Network } from "../core/network.ts";
import { NODES, type PreparedCluster } from "./prepared_cluster.ts";
import { RoamingClient } from "../clients/simulated_client.ts";
import type { Trouble } from "../faults/fault_injector.ts";
import { lackingIn } from "../checks/health.ts";

/** The interval between two checks of the invariants, in milliseconds. */
const CHECK_INTERVAL_MS = 5;

/** The time a cluster has to become healthy after the last fault, in milliseconds. */
const HEALING_MS_MAX = 10_000;

/** The network address of the first client. */
const FIRST_CLIENT = 101;

/** Runs a workload while it injects `faults` faults of the given kinds, then checks the result. */
export type Scenario = (
  cluster: SimulatedCluster,
  faults: number,
  kinds?: readonly Trouble[],
) => Promise<void>;

export class SimulatedCluster {
  readonly network: Network;
  readonly machines: readonly Machine[];
  readonly invariants: Invariants;
  readonly moves: Moves;
  private clients = 0;

  constructor(readonly world: World, { disks }: PreparedCluster) {
    this.network = new Network(world);
    this.machines = NODES.map((id) =>
      new Machine(world, this.network, id, NODES, disks.get(id)!.copy())
    );
    this.invariants = new Invariants(world, this.machines);
    this.moves = new Moves(this.newClient(), NODES, IN_SYNC_MIN);
  }

  newClient(timeoutMs?: number): RoamingClient {
    const { world, network } = this;
    return new RoamingClient(world, network, FIRST_CLIENT + this.clients++, NODES, timeoutMs);
  }

  /** Starts all nodes. Only later starts are slow, because nothing happens before the first one. */
  start(config: Readonly<Record<string, string>>, loadingMsMax: number): void {
    for (const machine of this.machines) {
      Object.assign(machine.config, config);
      machine.start();
      machine.loadingMsMax = loadingMsMax;
    }
    const check = () => {
      this.invariants.check();
      this.world.clock.schedule(CHECK_INTERVAL_MS, check);
    };
    check();
  }

  /** Repairs the network and starts the nodes that are down. */
  endFaults(): void {
    this.network.heal();
    for (const machine of this.machines) machine.start();
  }

  /** Ends all faults and waits until the cluster is healthy. */
  async heal(): Promise<void> {
    this.endFaults();
    await this.moves.restore();
    await this.untilHealthy();
  }

  async untilHealthy(): Promise<void> {
    const { world, machines } = this;
    await this.until(
      () => `the cluster does not become healthy: ${lackingIn(machines).join("; ")}`,
      () => lackingIn(machines).length === 0,
    );
    world.tell("the cluster is healthy");
  }

  /** Waits until all replicas have caught up. The workload must have stopped. */
  untilIdle(): Promise<void> {
    return this.until(
      () => `the replicas do not converge: ${lackingIn(this.machines).join("; ")}`,
      () => this.invariants.areAtRest && lackingIn(this.machines).length === 0,
    );
  }

  /** Waits for a condition. Throws `BrokenPromiseError` with `problem` on timeout. */
  async until(problem: () => string, holds: () => boolean): Promise<void> {
    const { world } = this;
    const deadline = world.nowMs + HEALING_MS_MAX;
    while (!holds()) {
      if (world.nowMs > deadline) throw new BrokenPromiseError(problem());
      await world.pause(CHECK_INTERVAL_MS);
    }
  }

  abandon(): void {
    for (const machine of this.machines) machine.end("killed");
  }
}
