/**
 * The operator's steps of docs/operate/cluster.md. Each uses the admin functions of its command, and
 * is repeated until it succeeds, so faults may occur at any point.
 */
import { unregisterBroker } from "../../../client/admin/brokers.ts";
import { unregisterController } from "../../../client/admin/features/unregister_controller.ts";
import { applyMinIsr, planConfiguredMinIsr } from "../../../client/admin/min_isr.ts";
import {
  addVoter,
  describeQuorum,
  enableDynamicQuorum,
  latestReplica,
  removeVoter,
  type ReplicaState,
} from "../../../client/admin/quorum.ts";
import {
  clearFinishedOperation,
  electLeaders,
  startPlan,
} from "../../../client/admin/reassignment/execute.ts";
import { listReassignments, readNodes } from "../../../client/admin/reassignment/layout.ts";
import type { Goal, Plan } from "../../../client/admin/reassignment/plan.ts";
import { readPlan } from "../../../client/admin/reassignment/read_plan.ts";
import { nullOn } from "../../../client/admin/requests.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { CONTROLLER_PORT, type Machine } from "../core/machine.ts";
import { Admin } from "./admin.ts";
import type { Deployment } from "./deployment.ts";
import { bootstrapConfig, type Roles, SINGLE_NODE_CONFIG } from "./shape.ts";

export const REPLICATION_FACTOR = 3;

export class Membership {
  private readonly admin: Admin;

  constructor(private readonly deployment: Deployment) {
    this.admin = new Admin(deployment);
  }

  private get controllerIds(): number[] {
    return this.deployment.controllers.map(({ id }) => id);
  }

  /**
   * Gives a single node the configuration of a cluster, for its next start. It must list the future
   * controllers, because a node that lists only one creates internal topics with one replica.
   */
  configureAsCluster(first: Machine, controllerIds: readonly number[]): void {
    for (const key of Object.keys(SINGLE_NODE_CONFIG)) delete first.config[key];
    Object.assign(first.config, bootstrapConfig(controllerIds));
  }

  /** Starts a node with an unused ID and an empty disk. A controller is only an observer at first. */
  startNode(roles: Roles, controllerIds: readonly number[] = this.controllerIds): Machine {
    const { deployment } = this;
    const config = bootstrapConfig(controllerIds);
    const machine = deployment.createMachine(deployment.unusedNodeId, [], { roles, config });
    deployment.sim.log(`the operator adds node ${machine.id} as ${roles}`);
    deployment.add(machine);
    machine.start();
    return machine;
  }

  /** Lists the current controllers in every configuration file, without restarting the nodes. */
  updateBootstrapServers(): void {
    const { controllerIds: ids, deployment: { sim, machines } } = this;
    sim.log(`the operator lists controllers ${ids} in the configuration files`);
    for (const machine of machines) Object.assign(machine.config, bootstrapConfig(ids));
  }

  /** `cluster add-voter` */
  async addVoter({ id }: Machine): Promise<void> {
    const listener = { name: "CONTROLLER", host: `10.0.0.${id}`, port: CONTROLLER_PORT };
    await this.admin.repeat(async (client) => {
      const { currentVoters, observers } = await describeQuorum(client);
      // A listed voter may be uncommitted, so only the response to AddRaftVoter is trusted.
      const replica = latestReplica([...currentVoters, ...observers], id);
      if (replica === undefined) return false;
      if (replica.replicaDirectoryId === ZERO_UUID) {
        await enableDynamicQuorum(client);
        return false;
      }
      await addVoter(client, replica, listener).catch(nullOn("DUPLICATE_VOTER"));
      return true;
    });
    this.deployment.sim.log(`the operator has added voter ${id}`);
  }

  /** `cluster remove-voter` */
  async removeVoter({ id }: Machine): Promise<void> {
    let voter: ReplicaState | undefined;
    await this.admin.repeat(async (client) => {
      // A removal may be uncommitted, so only the response to RemoveRaftVoter is trusted.
      voter = latestReplica((await describeQuorum(client)).currentVoters, id) ?? voter;
      if (voter === undefined) return false;
      await removeVoter(client, voter).catch(nullOn("VOTER_NOT_FOUND"));
      return true;
    });
    this.deployment.sim.log(`the operator has removed voter ${id}`);
  }

  /** `cluster unregister`, for a node that has stopped. */
  async unregister({ id, roles }: Machine): Promise<void> {
    await this.admin.repeat(async (client) => {
      const { nodes } = await readNodes(client);
      if (nodes.some((node) => node.id === id && node.isUp)) return false;
      if (roles !== "controller") {
        await unregisterBroker(client, id).catch(nullOn("BROKER_ID_NOT_REGISTERED"));
      }
      if (roles !== "broker") {
        await unregisterController(client, id).catch(nullOn("CONTROLLER_ID_NOT_REGISTERED"));
      }
      return true;
    });
    this.deployment.sim.log(`the operator has unregistered node ${id}`);
  }

  /** `cluster rebalance --replication-factor 3` */
  async rebalance(): Promise<void> {
    await this.reassign({ kind: "rebalance", replicationFactor: REPLICATION_FACTOR });
    await this.admin.repeat(async (client) => {
      await applyMinIsr(client, await planConfiguredMinIsr(client, REPLICATION_FACTOR));
      return true;
    });
  }

  /** `cluster drain` */
  drain({ id }: Machine): Promise<void> {
    return this.reassign({ kind: "drain", broker: id });
  }

  private async reassign(goal: Goal): Promise<void> {
    const { admin, deployment: { sim } } = this;
    let started: Plan | null = null;
    await admin.repeat(async (client) => {
      started = await this.tryStartPlan(client, goal);
      return started !== null;
    });
    await admin.repeat(async (client) => {
      if ((await listReassignments(client)).length > 0) return false;
      await clearFinishedOperation(client);
      await electLeaders(client, started!);
      return true;
    });
    sim.log(`the operator has completed ${JSON.stringify(goal)}`);
  }

  /** Returns null if the plan would omit a broker or a partition because of a fault. */
  private async tryStartPlan(client: ClusterClient, goal: Goal): Promise<Plan | null> {
    const { sim, brokers } = this.deployment;
    const plan = await readPlan(client, goal);
    const upIds = plan.brokers.filter(({ isUp }) => isUp).map(({ id }) => id);
    const isComplete = brokers.every(({ id }) => upIds.includes(id)) &&
      !plan.warnings.some(({ code }) => code === "offlinePartitionsSkipped");
    if (plan.impossible !== null || !isComplete) return null;
    sim.log(`the operator starts ${JSON.stringify(goal)} for ${plan.partitionsMoved} partitions`);
    sim.count("shapes: partition moved", plan.partitionsMoved);
    await startPlan(client, plan, null);
    return plan;
  }
}
