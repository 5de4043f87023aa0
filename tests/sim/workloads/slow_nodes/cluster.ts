/** A cluster with Kafka's default timeouts, because the thresholds for a slow broker are fixed. */
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { Invariants } from "../../checks/invariants.ts";
import { MetadataWatcher } from "../../checks/metadata_watcher.ts";
import { AdminClient } from "../../clients/admin_client.ts";
import { Deployment } from "../../clusters/deployment.ts";
import { DEFAULT_TIMEOUTS } from "../../clusters/scripted_cluster.ts";
import { internalsOf } from "../../core/internals.ts";
import type { Machine, MachineOptions } from "../../core/machine.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";
import { activeController } from "../operator/checks.ts";
import {
  describeLayout,
  type Layout,
  type LayoutOptions,
  replicasOf,
  type TopicLayout,
} from "./layout.ts";

const CHECK_INTERVAL_MS = 50;
export const ADMIN_TIMEOUT_MS = 10_000;

/** Creates a cluster with a random layout, and adds `config` to the configuration of each node. */
export type ClusterFactory = (
  options?: LayoutOptions,
  config?: Readonly<Record<string, string>>,
) => WatchedCluster;

export class WatchedCluster extends Deployment {
  readonly watcher: MetadataWatcher;
  private readonly invariants: Invariants;

  constructor(
    sim: Simulation,
    readonly layout: Layout,
    config: Readonly<Record<string, string>>,
  ) {
    super(sim);
    const { brokerIds, spareId, voterIds, racks } = layout;
    for (const id of new Set([...brokerIds, ...voterIds, spareId])) {
      if (id === null) continue;
      this.machines.push(this.createMachine(id, voterIds, {
        roles: rolesOf(layout, id),
        config: { ...DEFAULT_TIMEOUTS, "broker.rack": racks.get(id) ?? null, ...config },
      }));
    }
    this.watcher = new MetadataWatcher(sim, this.machines);
    this.invariants = new Invariants(sim, this.brokers);
  }

  /** Starts the nodes, creates the topics, and checks the simulator's invariants from then on. */
  async start(): Promise<void> {
    const { sim, layout, machines } = this;
    await Promise.all(machines.map((machine) => machine.start()));
    this.watcher.start();
    await this.createTopics();
    await this.untilIsrsAreFull();
    sim.log(`the cluster has ${describeLayout(layout)}, and controller ${this.controller.id}`);
    this.every(CHECK_INTERVAL_MS, () => this.invariants.check());
  }

  /** The active controller. */
  get controller(): Machine {
    const machine = activeController(this);
    if (machine !== undefined) return machine;
    throw new InvariantViolationError("expected an active controller, but there is none");
  }

  node(id: number): Machine {
    return this.machines.find((machine) => machine.id === id)!;
  }

  topic(name: string): TopicLayout {
    return this.layout.topics.find((topic) => topic.name === name)!;
  }

  /** Returns a client that sends its requests to `nodes`. */
  createAdmin(nodes: readonly number[] = this.layout.brokerIds): AdminClient {
    return new AdminClient(this.createClient({ timeoutMs: ADMIN_TIMEOUT_MS }), nodes);
  }

  /** Runs a check periodically, until the history ends. */
  every(intervalMs: number, check: () => void): void {
    check();
    this.sim.clock.schedule(intervalMs, () => this.every(intervalMs, check));
  }

  /** Calls `listener` whenever a node logs a matching line. */
  onLogLine(pattern: RegExp, listener: (line: string) => void): void {
    for (const { logListeners } of this.machines) {
      logListeners.push((_level, line) => {
        if (pattern.test(line)) listener(line);
      });
    }
  }

  untilIsrsAreFull(timeoutMs?: number): Promise<void> {
    const problems = () => this.brokers.flatMap((machine) => this.incompleteIsrs(machine));
    return this.until("all ISRs become full", problems, timeoutMs);
  }

  /** Checks that every replica has exactly the committed batches. The load must have stopped. */
  async checkReplicas(): Promise<void> {
    const { invariants } = this;
    await this.until("all replicas catch up", () => invariants.hasConverged ? [] : ["timed out"]);
    invariants.checkEnd();
  }

  private incompleteIsrs({ id, broker }: Machine): string[] {
    if (broker === null) return [`node ${id} is not ready`];
    const { topicsByName } = internalsOf(broker).metadata.loader.image;
    return this.layout.topics.flatMap(({ name }) => {
      const partitions = topicsByName.get(name)?.partitions;
      if (partitions === undefined) return [`node ${id} does not know ${name}`];
      return partitions.flatMap(({ isr, replicas }, index) =>
        isr.length < replicas.length ? [`node ${id}: ${name}-${index} has ISR [${isr}]`] : []
      );
    });
  }

  private async createTopics(): Promise<void> {
    const { layout } = this;
    const topics = layout.topics.map((topic) => ({
      name: topic.name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: Array.from({ length: topic.partitionCount }, (_, partitionIndex) => ({
        partitionIndex,
        brokerIds: replicasOf(layout, topic, partitionIndex),
      })),
      configs: [
        { name: "min.insync.replicas", value: `${topic.minIsr}` },
        ...topic.isFlushed ? [{ name: "flush.messages", value: "1" }] : [],
      ],
    }));
    await this.createAdmin().request(
      CreateTopics,
      7,
      { topics, timeoutMs: ADMIN_TIMEOUT_MS },
      (response) => response.topics[0].errorCode,
    );
  }
}

function rolesOf({ brokerIds, spareId, voterIds }: Layout, id: number): MachineOptions["roles"] {
  if (!brokerIds.includes(id) && id !== spareId) return "controller";
  return voterIds.includes(id) ? "broker,controller" : "broker";
}
