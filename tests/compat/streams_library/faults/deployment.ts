/** Three brokers and three instances as processes, and what a client can observe of them. */
import { createTopicIfMissing } from "../../../../client/admin/create_topic.ts";
import { committedOffsets, partitionName } from "../../../../client/admin/group_offsets.ts";
import { describeGroup } from "../../../../client/admin/groups.ts";
import { ClusterClient } from "../../../../client/cluster.ts";
import { LATEST, listOffsets, resolvePosition } from "../../../../client/consumer/reader.ts";
import { joinPath } from "../../../../lib/fs/files.ts";
import { eventually } from "../../../../lib/testing/wait.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import { committedRecords } from "../../../../sdk/streams/cluster/topology_record.ts";
import { createSites, type NodeSite } from "../../../support/processes/node_site.ts";
import { HOST } from "../../../support/processes/ports.ts";
import type { RunningNode } from "../../../support/processes/running_node.ts";
import { RunningProgram } from "../../../support/processes/running_program.ts";
import { compatFile } from "../../paths.ts";
import {
  APPLICATION_ID,
  MATCHES,
  PARTITIONS,
  PAYMENTS,
  RECEIPTS,
  REGIONS,
  REPARTITIONS,
  TABLES,
  TIERS,
  TOTALS,
  WINDOWS,
} from "./topology.ts";

export const INSTANCES = ["memory", "disk1", "disk2"] as const;
export type InstanceName = typeof INSTANCES[number];

const RECOVERY_TIMEOUT_MS = 120_000;

const BROKER_CONFIGS = {
  "broker.heartbeat.interval.ms": "500",
  "broker.session.timeout.ms": "4000",
  "leader.imbalance.check.interval.seconds": "1",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500",
};

const ALL_PARTITIONS = Array.from({ length: PARTITIONS }, (_, i) => i);

export class Deployment implements AsyncDisposable {
  /** By node ID. */
  readonly brokers = new Map<number, RunningNode>();
  readonly instances = new Map<InstanceName, RunningProgram>();
  readonly cluster: ClusterClient;
  private readonly starting = new Set<InstanceName>();
  /** By node ID, the position in the broker's output of the last failure that caused a restart. */
  private readonly handledFailures = new Map<number, number>();

  private constructor(
    private readonly directory: string,
    private readonly sites: readonly NodeSite[],
    private readonly startNode: (site: NodeSite) => Promise<RunningNode>,
  ) {
    this.cluster = this.createClient();
  }

  static async create(directory: string, startNode: Deployment["startNode"]): Promise<Deployment> {
    return new Deployment(directory, await createSites(directory, 3, BROKER_CONFIGS), startNode);
  }

  get bootstrapServers(): string {
    return this.sites.map(({ port }) => `${HOST}:${port}`).join();
  }

  createClient(): ClusterClient {
    const { bootstrapServers } = this;
    return new ClusterClient({ bootstrapServers, retryTimeoutMs: RECOVERY_TIMEOUT_MS });
  }

  async startBrokers(): Promise<void> {
    // Every start must have settled before a failure is thrown, or its process would be left behind.
    const starts = this.sites.map((_, i) => this.startBroker(i + 1));
    await Promise.allSettled(starts);
    await Promise.all(starts);
    await this.awaitReplication();
    for (const { name } of [PAYMENTS, RECEIPTS, REGIONS, TIERS, TOTALS, WINDOWS, MATCHES, TABLES]) {
      await createTopicIfMissing(this.cluster, name, { partitions: PARTITIONS });
    }
  }

  async startBroker(id: number): Promise<void> {
    this.brokers.set(id, await this.startNode(this.sites[id - 1]));
  }

  /** Resolves when the process runs, which is before it has joined the group. */
  async startInstance(name: InstanceName): Promise<void> {
    const path = joinPath(this.directory, name);
    const script = compatFile("streams_library/faults/instance.ts");
    const args = [this.bootstrapServers, name, ...name === "memory" ? [] : [path]];
    const command = [Deno.execPath(), "run", "-A", script, ...args];
    this.instances.set(
      name,
      await new RunningProgram(name, command, { logPath: `${path}.log` }).ready(/starting$/),
    );
    this.starting.add(name);
  }

  async members() {
    const { members } = await describeGroup(this.cluster, APPLICATION_ID);
    return members.map((member) => {
      const [, name, processId] = /^(\w+)-(.*)$/.exec(member.clientId)!;
      return { ...member, name, processId };
    });
  }

  async hasOpenTransaction(processId: string): Promise<boolean> {
    const lists = await this.cluster.withRetries(async () =>
      Promise.all(
        (await this.cluster.nodes()).map((node) =>
          this.cluster.sendToNode(node, ListTransactions, { stateFilters: ["Ongoing"] })
        ),
      )
    );
    return lists.flatMap(({ transactionStates }) => transactionStates)
      .some(({ transactionalId }) => transactionalId.includes(processId));
  }

  /** Polls until `problem` returns null. */
  async until(description: string, problem: () => Promise<string | null>): Promise<void> {
    await eventually(description, async (observe) => {
      const found = await this.cluster.withRetries(problem);
      if (found === null) return true;
      observe(found);
    }, RECOVERY_TIMEOUT_MS);
  }

  /** Without the preferred leaders, a broker that has failed once would lead nothing in the next fault. */
  awaitReplication(): Promise<void> {
    return this.until("all replicas are in sync and the preferred ones lead", async () => {
      await this.restartStuckKafkaFollowers();
      const { brokers, topics } = await this.cluster.metadata(null);
      if (brokers.length < this.sites.length) return `${brokers.length} brokers`;
      return topics.find(({ partitions }) =>
        partitions.some(({ isrNodes, replicaNodes, leaderId }) =>
          isrNodes.length < replicaNodes.length || leaderId !== replicaNodes[0]
        )
      )?.name ?? null;
    });
  }

  /**
   * Kafka 4.4 misses that a deposed leader has diverged if the application has purged a repartition topic exactly up
   * to that replica's log end offset. If the offset is inside a batch of the new leader, the replica stops fetching.
   * Takhin must recover without a restart (`hasUnverifiableRecords`).
   */
  private async restartStuckKafkaFollowers(): Promise<void> {
    for (const [id, broker] of this.brokers) {
      const output = await Deno.readTextFile(`${broker.site.config}.log`);
      const position = output.lastIndexOf("UnexpectedAppendOffsetException");
      if (position <= (this.handledFailures.get(id) ?? -1)) continue;
      this.handledFailures.set(id, position);
      await broker.kill();
      await this.startBroker(id);
    }
  }

  awaitFencing(id: number): Promise<void> {
    return this.until(`broker ${id} is fenced`, async () => {
      return (await this.cluster.nodes()).some((node) => node.id === id) ? "it is live" : null;
    });
  }

  /** Waits until exactly these instances are members, and each has tasks. */
  awaitMembers(names: readonly InstanceName[]): Promise<void> {
    return this.until(`the members are ${names}`, async () => {
      const found = (await this.members())
        .map(({ name, assignment }) => assignment?.size ? name : `${name} without tasks`).sort();
      return found.join() === names.toSorted().join() ? null : found.join();
    });
  }

  /** Waits until every task has committed the input that exists now. */
  async awaitProgress(topics = [PAYMENTS.name, RECEIPTS.name, REPARTITIONS[0]]): Promise<void> {
    const { cluster } = this;
    for (const topic of topics) {
      const ends = await listOffsets(cluster, topic, ALL_PARTITIONS, LATEST);
      await this.until(`${topic} is processed`, async () => {
        const committed = await committedOffsets(cluster, APPLICATION_ID);
        const lagging = [...ends].map(([partition, end]) =>
          [partitionName(topic, partition), end] as const
        )
          .filter(([name, end]) => (committed.get(name)?.offset ?? 0) < end);
        return lagging.length === 0 ? null : `lag in ${lagging.map(([name]) => name)}`;
      });
    }
  }

  /** The group can still list a killed instance, so this also waits until its successor has started. */
  async awaitRecovery(): Promise<void> {
    for (const name of this.starting) {
      await this.instances.get(name)!.waitForLine(/ started$/, RECOVERY_TIMEOUT_MS);
      this.starting.delete(name);
    }
    await this.awaitMembers(INSTANCES);
    await this.awaitProgress();
  }

  /** Call this after the input has ended. */
  async awaitDrained(): Promise<void> {
    await this.awaitProgress([PAYMENTS.name, RECEIPTS.name]);
    for (const topic of REPARTITIONS) await this.awaitEmpty(topic);
  }

  /** A repartition topic ends with markers, which need no commit. */
  private awaitEmpty(topic: string): Promise<void> {
    const { cluster } = this;
    return this.until(`${topic} is processed`, async () => {
      const committed = await committedOffsets(cluster, APPLICATION_ID);
      for (const partition of ALL_PARTITIONS) {
        const name = partitionName(topic, partition);
        const [stable, end] = await Promise.all(
          (["committed", "uncommitted"] as const).map((isolation) =>
            resolvePosition(cluster, topic, partition, "end", isolation)
          ),
        );
        if (stable < end) return `an open transaction in ${name}`;
        const rest = committedRecords(cluster, topic, partition, committed.get(name)?.offset);
        if (!(await rest.next()).done) return `lag in ${name}`;
      }
      return null;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cluster.close();
    await Promise.all(
      [...this.instances.values(), ...this.brokers.values()].map((each) => each.kill()),
    );
  }
}
