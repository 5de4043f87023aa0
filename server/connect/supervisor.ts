/** Follows the config topic, and runs the tasks whose status partition this node leads. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { restorePointOf } from "../../cluster/image/restore_point.ts";
import {
  CONNECT_CONFIGS_TOPIC,
  CONNECT_OFFSETS_TOPIC,
  CONNECT_STATUS_TOPIC,
} from "../../config/internal_topics.ts";
import { FatalError } from "../../connect/data/errors.ts";
import type { SourceOffset } from "../../connect/data/record.ts";
import type { Restore } from "../../connect/data/restore.ts";
import { requireClaim } from "../../connect/store/claims.ts";
import { ConfigStore } from "../../connect/store/config_store.ts";
import { activeTasks, type Owner, type StoredConnector } from "../../connect/store/connector.ts";
import { type Ledger, OffsetPartition } from "../../connect/store/offset_records.ts";
import { PartitionReplay } from "../../connect/store/partition_replay.ts";
import type { StatusPartition } from "../../connect/store/status_records.ts";
import { every, type Timer } from "../../lib/async/clock.ts";
import { type BudgetUsage, isFilling } from "../../lib/budget_usage.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { connectorBudgets } from "../../services/connect/core/limits.ts";
import type { TaskReport } from "../../services/host.ts";
import { createConnectTopics } from "./cluster_operations.ts";
import { type NodeParts, RUNTIME_CLIENT_ID } from "./node_parts.ts";
import { currentCredential, ownerRevocation } from "./owner_credentials.ts";
import { checkRestoredConnector, checkRestoredSource } from "./restore_checks.ts";
import { StatusTopic } from "./status_topic.ts";
import { SupervisedTask, type TaskRuntime } from "./supervised_task.ts";
import { LocalTaskState } from "./task_state.ts";
import { WorkerPool } from "./worker_pool.ts";

/** Retries failed reads and writes, and notices that the node is isolated, which no metadata change reports. */
const CHECK_INTERVAL_MS = 1_000;

const MISSING_OFFSETS = `The topic ${CONNECT_OFFSETS_TOPIC} does not exist. To start all sources ` +
  "without their offsets, write a connector's config, which creates it, and restart the failed tasks.";

interface OwnedTask {
  readonly connector: StoredConnector;
  readonly id: number;
  /** The term of its status partition. */
  readonly term: string;
  /** Why the owner's credential is invalid, or null. */
  readonly revocation: string | null;
}

export class Supervisor implements TaskRuntime {
  readonly statuses: StatusTopic;
  readonly workers: WorkerPool;
  private readonly cluster: ClusterClient;
  private readonly configs: ConfigStore;
  private readonly offsets: PartitionReplay<OffsetPartition>;
  /** By task ID and connector name. A stopped task stays until it has ended. */
  private readonly tasks = new Map<string, SupervisedTask>();
  /** The partitions that have no obsolete records, with the term in which they were checked. */
  private readonly swept = new Map<number, string>();
  /** The ID of the config topic, once it has been read to the end. */
  private loadedTopicId: string | undefined;
  /** Cached until the next check, because the start of each task reassigns all of them. */
  private readonly revocations = new Map<Owner, string | null>();
  private stoppingTasks = 0;
  private isRefreshing = false;
  private isRefreshDue = false;
  private pendingCheck: Timer | null = null;
  private readonly timer: Timer;
  private readonly failure: RateLimitedWarning;
  private isClosed = false;

  constructor(readonly node: NodeParts) {
    const { host, logger, services: { clock, scheduler, config } } = node;
    const connect = () => host.internalClient(RUNTIME_CLIENT_ID);
    const cluster = this.cluster = connect();
    const replicationFactor = () => config.number("offsets.topic.replication.factor");
    this.configs = new ConfigStore({ connect, clock, scheduler, logger, replicationFactor });
    this.statuses = new StatusTopic(node, cluster);
    this.workers = new WorkerPool(node);
    this.offsets = new PartitionReplay(
      { cluster, logger, topic: CONNECT_OFFSETS_TOPIC, partition: 0 },
      () => new OffsetPartition(),
    );
    this.failure = new RateLimitedWarning("failed to read Connect's state topics", logger, clock);
    this.configs.onChange.add(() => {
      this.swept.clear();
      this.checkSoon();
    });
    this.timer = every(clock, CHECK_INTERVAL_MS, () => this.check());
    this.checkSoon();
  }

  /** Must be called after each metadata change. A burst of calls causes one check. */
  checkSoon(): void {
    this.pendingCheck ??= this.node.services.clock.schedule(0, () => {
      this.pendingCheck = null;
      this.check();
    });
  }

  async catchUp(): Promise<void> {
    const topicId = this.configTopicId;
    await this.configs.catchUp();
    this.loadedTopicId = topicId;
    this.assignTasks();
  }

  checkRestore(connector: StoredConnector): Restore | undefined {
    const { image } = this.node.services;
    const point = restorePointOf(image);
    if (point === null) return undefined;
    return checkRestoredConnector(point, image, connector.name, this.configs.startsOf(connector));
  }

  async readOffsets(connector: string): Promise<SourceOffset[]> {
    const { image } = this.node.services;
    const topic = image.topicsByName.get(CONNECT_OFFSETS_TOPIC);
    // Creating it here would silently make every source start over.
    if (topic === undefined) throw new FatalError(MISSING_OFFSETS);
    const stored = await this.offsets.read();
    const point = restorePointOf(image);
    if (point !== null) checkRestoredSource(point, topic.id, stored, connector);
    return stored.offsets(connector);
  }

  checkClaim(connector: StoredConnector): Promise<void> {
    return requireClaim(this.configs.connectors, connector, () => this.offsets.read());
  }

  async checkOffsetCapacity(records: readonly TextRecord[]): Promise<void> {
    const problem = (await this.offsets.read()).capacityProblem(records);
    if (problem !== null) throw new FatalError(`Failed to commit source offsets. ${problem}`);
  }

  async readLedger(connector: string): Promise<Ledger> {
    return (await this.offsets.read()).ledger(connector);
  }

  /** A task reads the offsets before it adds one, but a deletion is noticed only by reading them here. */
  budgets(): BudgetUsage[] {
    const ofOffsets = this.offsets.lastState?.budgets ?? [];
    if (ofOffsets.some(isFilling) && !this.isClosed) {
      this.offsets.read().catch((error) => this.failure.log({ error: String(error) }));
    }
    if (this.loadedTopicId === undefined) return ofOffsets;
    return [this.workers.budget, ...connectorBudgets(this.configs.connectors), ...ofOffsets];
  }

  reports(): TaskReport[] {
    const { nodeId, config } = this.node.services;
    // The operator has disabled Connect on purpose, so the node's health stays unaffected.
    if (!config.boolean("takhin.connect.enable")) return [];
    // This node cannot know whether it owns tasks of an unreadable connector, so it reports the first.
    const unreadable = [...this.configs.unreadable].map(([connector, reason]) => {
      const state = new LocalTaskState("FAILED");
      state.enter("FAILED", reason);
      return { connector, task: 0, nodeId, ...state.report() };
    });
    const running = [...this.tasks.values()].filter((task) => !task.isStopped);
    return [...running.map((task) => task.report()), ...unreadable];
  }

  private get configTopicId(): string | undefined {
    return this.node.services.image.topicsByName.get(CONNECT_CONFIGS_TOPIC)?.id;
  }

  private check(): void {
    if (this.isClosed) return;
    this.revocations.clear();
    this.assignTasks();
    this.workers.killRevoked();
    this.isRefreshDue = this.isRefreshing;
    if (this.isRefreshing) return;
    this.isRefreshing = true;
    this.refresh().then(() => this.storeCredentials()).catch((error) => {
      if (!this.isClosed) this.failure.log({ error: String(error) });
    }).finally(() => {
      this.isRefreshing = false;
      if (this.isRefreshDue) this.checkSoon();
    });
  }

  /** Loads the configs if necessary, and deletes the statuses of tasks that no longer exist. */
  private async refresh(): Promise<void> {
    await this.restoreStatusTopic();
    const due = [...this.statuses.ledPartitions()]
      .filter(([partition, term]) => this.swept.get(partition) !== term);
    if (due.length === 0 && this.loadedTopicId === this.configTopicId) return;
    await this.catchUp();
    for (const [partition, term] of due) {
      await this.statuses.update(partition, (state) => this.sweep(state, term)).catch((error) => {
        this.swept.delete(partition);
        throw error;
      });
    }
  }

  /** Stores inferred and removed credentials, so that a new user with the owner's name revives no connector. */
  private async storeCredentials(): Promise<void> {
    const led = this.statuses.ledPartitions();
    for (const connector of [...this.configs.connectors.values()]) {
      const { name, owner, tasks } = connector;
      if (!tasks.some(({ partition }) => led.has(partition))) continue;
      const credential = currentCredential(this.node, owner);
      if (credential === owner.credential || this.awaitsConfirmation(connector)) continue;
      const next = { ...connector, owner: { ...owner, credential } };
      await this.configs.change(name, (all) => all.get(name) === connector ? next : undefined);
    }
  }

  /** After a restore, a node of 0.4.0 treats any write of a connector as the operator's confirmation. */
  private awaitsConfirmation(connector: StoredConnector): boolean {
    try {
      return this.checkRestore(connector)?.isConfirmed === false;
    } catch (error) {
      if (error instanceof FatalError) return true;
      throw error;
    }
  }

  /** No task runs without the status topic, which a deletion or a partial restore may have removed. */
  private async restoreStatusTopic(): Promise<void> {
    const { logger, services: { image } } = this.node;
    const isLoaded = this.configTopicId !== undefined && this.loadedTopicId === this.configTopicId;
    if (!isLoaded || image.topicsByName.has(CONNECT_STATUS_TOPIC)) return;
    if (this.configs.connectors.size === 0) return;
    await createConnectTopics(this.node, [CONNECT_STATUS_TOPIC]);
    logger.warn("created Connect's missing status topic", { topic: CONNECT_STATUS_TOPIC });
  }

  /** A status is deleted only after its task has ended, because the REST API waits for that. */
  private sweep(state: StatusPartition, term: string): TextRecord[] {
    this.assignTasks();
    if (this.stoppingTasks > 0) return [];
    this.swept.set(state.partition, term);
    return state.tombstones(this.configs.connectors);
  }

  private async stopTask(key: string, task: SupervisedTask, reason: string): Promise<void> {
    const { connector, task: id } = task.report();
    this.node.logger.info("stopping task", { connector, task: id, reason });
    this.stoppingTasks++;
    task.stop();
    await task.ended;
    this.stoppingTasks--;
    if (this.tasks.get(key) === task) this.tasks.delete(key);
    this.checkSoon();
  }

  private revocationOf({ owner }: StoredConnector): string | null {
    if (!this.revocations.has(owner)) {
      this.revocations.set(owner, ownerRevocation(this.node, owner));
    }
    return this.revocations.get(owner) ?? null;
  }

  private ownedTasks(): Map<string, OwnedTask> {
    const owned = new Map<string, OwnedTask>();
    if (this.loadedTopicId !== this.configTopicId) return owned;
    const led = this.statuses.ledPartitions();
    for (const connector of this.configs.connectors.values()) {
      const revocation = this.revocationOf(connector);
      for (const [id, { partition }] of activeTasks(connector).entries()) {
        const term = led.get(partition);
        if (term === undefined) continue;
        owned.set(`${id}:${connector.name}`, { connector, id, term, revocation });
      }
    }
    return owned;
  }

  /** Returns null if the task may continue. */
  private stopReason(task: SupervisedTask, next: OwnedTask | undefined): string | null {
    if (next === undefined) {
      if (this.loadedTopicId !== this.configTopicId) return "the config topic was deleted";
      const { connector: name, task: id } = task.report();
      const connector = this.configs.connectors.get(name);
      return connector !== undefined && id < activeTasks(connector).length
        ? "this broker is isolated, or no longer leads the task's status partition"
        : "the connector was stopped, deleted or scaled down";
    }
    if (!task.matches(next.connector)) return "a config change or a request restarts the task";
    // A credential can also become valid, if this node's metadata lagged behind the config.
    if (next.revocation !== task.revocation) return "the owner's credential changed";
    // A clone must not use the external systems of its original.
    return task.isRunning ? this.node.storeDivergence?.()?.message ?? null : null;
  }

  private assignTasks(): void {
    if (this.isClosed) return;
    const owned = this.ownedTasks();
    for (const [key, task] of this.tasks) {
      const reason = task.isStopped ? null : this.stopReason(task, owned.get(key));
      if (reason !== null) void this.stopTask(key, task, reason);
    }
    for (const [key, { connector, id, term, revocation }] of owned) {
      let task = this.tasks.get(key);
      if (task === undefined || task.isStopped) {
        task = new SupervisedTask(this, connector, id, revocation, task?.ended);
        this.tasks.set(key, task);
      }
      task.update(connector, term);
    }
  }

  /** Lets the tasks commit their work. The node must still be serving. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.tasks.values()].map((task) => task.resign()));
    await this.abandon();
  }

  /** Kills the workers immediately, and resolves once they have exited. */
  abandon(): Promise<void> {
    this.isClosed = true;
    this.timer.cancel();
    this.pendingCheck?.cancel();
    for (const task of this.tasks.values()) task.stop();
    this.configs.close();
    this.cluster.close();
    return this.workers.killAll();
  }
}
