/**
 * Faults that target partition replication. They block replica fetches and controller traffic
 * separately, so leaders change while followers are behind. Random faults rarely line up like this.
 */
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import type { SimulatedClient } from "../clients/simulated_client.ts";
import type { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { CLIENT_PORT, CONTROLLER_PORT, type Machine } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

const PREFERRED_ELECTION = 0;
const ADMIN_TIMEOUT_MS = 200;

const ELECTIONS_MAX = 8;

/** How long each leader of a series lasts. It is far below `replica.lag.time.max.ms`. */
const TERM_MS_MAX = 40;

/** How long a follower is blocked so that the leader tries to remove it from the ISR. */
const LAG_MS_MIN = 700;
const LAG_MS_MAX = 1200;

/** How long a new leader serves clients before it is deposed. */
const SETTLE_MS_MIN = 350;

/** One instance injects one fault. Each method returns whether the fault took effect. */
export class ReplicationFault {
  private readonly sim: Simulation;
  private readonly client: SimulatedClient;

  /** @param partitions Partitions that have a replica on every node. */
  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly partitions: readonly TopicPartition[],
  ) {
    this.sim = cluster.sim;
    this.client = cluster.createClient({ timeoutMs: ADMIN_TIMEOUT_MS });
  }

  /** Elects several leaders in quick succession. Most of them cannot replicate what they append. */
  async flapLeadership(): Promise<boolean> {
    const { sim, cluster: { machines } } = this;
    let elected = 0;
    let [previous] = sim.shuffled(machines);
    for (let remaining = sim.between(2, ELECTIONS_MAX); remaining > 0; remaining--) {
      const [leader, other] = sim.shuffled(machines.filter((machine) => machine !== previous));
      this.heal();
      if (sim.chance(70)) { for (const machine of machines) this.blockPeers(machine, CLIENT_PORT); }
      // This node misses the election, and may still act as the leader.
      if (sim.chance(15)) this.blockPeers(previous, CONTROLLER_PORT);
      if (await this.elect([leader, other, previous])) elected++;
      await sim.sleep(sim.between(0, TERM_MS_MAX));
      previous = leader;
    }
    this.heal();
    return elected > 1;
  }

  /** Blocks both followers until the ISR is below the minimum, and then kills the leader. */
  async shrinkIsrToLeader(): Promise<boolean> {
    const { sim, cluster: { machines } } = this;
    const replicas = sim.shuffled(machines);
    const [leader] = replicas;
    if (!await this.elect(replicas)) return false;
    this.blockPeers(leader, CLIENT_PORT);
    await sim.sleep(sim.between(LAG_MS_MIN, LAG_MS_MAX));
    const hasShrunk = this.replicasOn(leader).some(({ image }) => image?.isr.length === 1);
    leader.crash("killed");
    this.heal();
    leader.start();
    return hasShrunk;
  }

  /**
   * The leader loses its links to the controller and to one follower. Its request to remove that
   * follower from the ISR never arrives, and the follower becomes the next leader.
   */
  async loseIsrShrink(): Promise<boolean> {
    const { sim, cluster: { machines, activeController } } = this;
    const leader = sim.pick(machines.filter((machine) => machine !== activeController));
    const [successor, other] = sim.shuffled(machines.filter((machine) => machine !== leader));
    if (!await this.elect([leader, successor, other])) return false;
    this.blockPeers(leader, CONTROLLER_PORT);
    this.blockLink(leader, successor, CLIENT_PORT);
    await sim.sleep(sim.between(LAG_MS_MIN, LAG_MS_MAX));
    const isReplaced = await this.elect([successor, other, leader]);
    this.heal();
    return isReplaced;
  }

  /** A leader misses the election of its successor, and clients keep reaching both for a while. */
  async deposeLeader(): Promise<boolean> {
    const { sim, cluster: { machines, activeController } } = this;
    const deposed = sim.pick(machines.filter((machine) => machine !== activeController));
    const others = sim.shuffled(machines.filter((machine) => machine !== deposed));
    if (!await this.elect([deposed, ...others])) return false;
    await sim.sleep(sim.between(SETTLE_MS_MIN, 2 * SETTLE_MS_MIN));
    this.blockPeers(deposed, CONTROLLER_PORT);
    if (sim.chance(70)) this.blockPeers(deposed, CLIENT_PORT);
    const isReplaced = await this.elect([...others, deposed]);
    await sim.sleep(sim.between(LAG_MS_MIN, 2 * LAG_MS_MIN));
    this.heal();
    return isReplaced;
  }

  /** Makes one attempt to elect the first of `replicas`. Returns whether it leads a partition. */
  private async elect(replicas: readonly Machine[]): Promise<boolean> {
    const { sim, client, partitions } = this;
    const ids = replicas.map(({ id }) => id);
    const topics = [...Map.groupBy(partitions, ({ topic }) => topic)];
    sim.log(`electing node ${ids[0]} as the leader`);
    await client.send(ids[0], AlterPartitionReassignments, 1, [{
      timeoutMs: ADMIN_TIMEOUT_MS,
      topics: topics.map(([name, group]) => ({
        name,
        partitions: group.map(({ partition }) => ({ partitionIndex: partition, replicas: ids })),
      })),
    }]);
    await client.send(ids[0], ElectLeaders, 2, [{
      electionType: PREFERRED_ELECTION,
      timeoutMs: ADMIN_TIMEOUT_MS,
      topicPartitions: topics.map(([topic, group]) => ({
        topic,
        partitions: group.map(({ partition }) => partition),
      })),
    }]);
    const isElected = () => this.replicasOn(replicas[0]).some(({ isLeader }) => isLeader);
    // The response can overtake the metadata update.
    for (let waitedMs = 0; waitedMs < TERM_MS_MAX && !isElected(); waitedMs++) await sim.sleep(1);
    return isElected();
  }

  private replicasOn({ broker }: Machine) {
    if (broker === null) return [];
    const { replicas } = internalsOf(broker);
    return this.partitions.flatMap(({ topic, partition }) => replicas.find(topic, partition) ?? []);
  }

  private blockPeers(machine: Machine, port: number): void {
    for (const peer of this.cluster.machines) {
      if (peer !== machine) this.blockLink(machine, peer, port);
    }
  }

  private blockLink(a: Machine, b: Machine, port: number): void {
    this.sim.log(`port ${port} is blocked between nodes ${a.id} and ${b.id}`);
    this.cluster.network.block(a.id, b.id, port);
    this.cluster.network.block(b.id, a.id, port);
  }

  private heal(): void {
    this.sim.log("the network heals");
    this.cluster.network.heal();
  }
}
