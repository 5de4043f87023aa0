/** A node's Kafka Connect runtime. It loads nothing but this file until Connect is used in the cluster. */
import { restorePointOf } from "../../cluster/image/restore_point.ts";
import type { MetadataLoader } from "../../cluster/metadata/metadata_loader.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import type { OwnerCredential } from "../../connect/store/connector.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import type { ConnectorOwner } from "../../protocol/node_report.ts";
import type { Caller, ClusterTaskReports, ConnectHost, TaskReport } from "../../services/host.ts";
import type { RemoteTasks, WorkerReport } from "../monitoring/node_view.ts";
import type { Jobs } from "./jobs.ts";
import type { NodeParts } from "./node_parts.ts";
import type { Supervisor } from "./supervisor.ts";

/** An unresponsive broker delays the health report by at most this long. */
const REMOTE_WAIT_MS_MAX = 1_000;

export class NodeConnect implements ConnectHost {
  private supervisor: Supervisor | null = null;
  private jobs: Jobs | null = null;
  /** Concurrent health checks share one request to each broker. */
  private gathering: Promise<ClusterTaskReports | null> | null = null;
  private isLoading = false;
  private isClosed = false;

  constructor(private readonly node: NodeParts) {}

  /** Starts the supervisor as soon as the config topic exists. Call it once the node serves clients. */
  start(loader: Pick<MetadataLoader, "onImage">): void {
    loader.onImage(() => this.onImage());
    this.onImage();
  }

  private onImage(): void {
    this.supervisor?.checkSoon();
    const { services: { image }, logger } = this.node;
    if (this.isLoading || !image.topicsByName.has(CONNECT_CONFIGS_TOPIC)) return;
    this.isLoading = true;
    import("./supervisor.ts").then(({ Supervisor }) => {
      if (!this.isClosed) this.supervisor = new Supervisor(this.node);
    }).catch((error) => logger.error("failed to start Kafka Connect", { error: String(error) }));
  }

  async createTopics(): Promise<void> {
    await (await import("./cluster_operations.ts")).createConnectTopics(this.node);
  }

  async runJob(caller: Caller, job: unknown): Promise<unknown> {
    const { Jobs } = await import("./jobs.ts");
    this.jobs ??= new Jobs(this.node);
    if (this.isClosed) await this.jobs.close();
    return await this.jobs.run(caller, job);
  }

  async credentialOf(caller: Caller): Promise<OwnerCredential> {
    return (await import("./owner_credentials.ts")).callerCredential(this.node, caller);
  }

  async fenceTasks(connector: string, taskCount: number): Promise<void> {
    await (await import("./cluster_operations.ts")).fenceTasks(this.node, connector, 0, taskCount);
  }

  async connectorOwners(): Promise<ConnectorOwner[]> {
    return await (await import("./connector_owners.ts")).readConnectorOwners(this.node);
  }

  async holdOffset(): Promise<number> {
    const { image } = this.node.services;
    return (await import("./restore_checks.ts")).holdOffsetOf(restorePointOf(image), image);
  }

  taskReports(): Promise<ClusterTaskReports> {
    return this.node.host.reports.connectTasks();
  }

  async remoteTasks(): Promise<RemoteTasks> {
    if (this.supervisor === null) return { tasks: [], isComplete: true };
    const { logger, services: { clock, nodeId } } = this.node;
    this.gathering ??= this.taskReports().catch((error) => {
      logger.debug("failed to get the tasks of other brokers", { error: String(error) });
      return null;
    }).finally(() => this.gathering = null);
    const reports = await awaitWithTimeout(clock, REMOTE_WAIT_MS_MAX, this.gathering);
    const tasks = reports?.tasks.filter((task) => task.nodeId !== nodeId) ?? [];
    return { tasks, isComplete: reports?.missingNodes.length === 0 };
  }

  localTasks(): TaskReport[] {
    return this.supervisor?.reports() ?? [];
  }

  budgets(): BudgetUsage[] {
    return this.supervisor?.budgets() ?? [];
  }

  localWorkers(): WorkerReport[] {
    return this.supervisor?.workers.reports() ?? [];
  }

  /** Stops the tasks gracefully. The node must still be serving. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([this.supervisor?.close(), this.jobs?.close()]);
  }

  abandon(): void {
    this.isClosed = true;
    void this.supervisor?.abandon();
    void this.jobs?.close();
  }
}
