/** The worker processes of a node's tasks. Tasks with the same config, owner and group share one, until the last has ended. */
import { isMaskExempt } from "../../connect/config/mask_exemption.ts";
import type { StoredConnector } from "../../connect/store/connector.ts";
import { type BudgetUsage, raiseLimit } from "../../lib/budget_usage.ts";
import type { WorkerReport } from "../monitoring/node_view.ts";
import { connectorAccess } from "./connector_access.ts";
import type { NodeParts } from "./node_parts.ts";
import { currentCredential, ownerRevocation } from "./owner_credentials.ts";
import { WorkerProcess } from "./worker_process.ts";

const LIMIT_KEY = "takhin.connect.workers.max";

const NO_SLOT = "The task waits for a free worker process. Increase takhin.connect.workers.max.";
const DISABLED =
  "The task's broker has takhin.connect.enable=false. Enable Connect on all brokers.";

export interface WorkerLease {
  readonly worker: WorkerProcess;
  /** Rejects if the worker fails to start. */
  readonly started: Promise<void>;
  release(): void;
}

interface Entry {
  readonly connector: string;
  readonly key: string;
  readonly worker: WorkerProcess;
  readonly started: Promise<void>;
  readonly revocation: () => string | null;
  leases: number;
}

export class WorkerPool {
  /** Includes the processes that are exiting. */
  private readonly entries = new Set<Entry>();

  constructor(private readonly node: NodeParts) {}

  get budget(): BudgetUsage {
    return {
      name: "connect_workers",
      used: [...this.entries].filter(({ worker }) => worker.isAlive).length,
      limit: this.node.services.config.number(LIMIT_KEY),
      remedy: `Stop a connector, add a broker, or ${raiseLimit(LIMIT_KEY)}.`,
    };
  }

  /** Returns the reason if the node starts no process for now. Throws if the process cannot be created. */
  lease(connector: StoredConnector, group: string): WorkerLease | string {
    if (!this.node.services.config.boolean("takhin.connect.enable")) return DISABLED;
    const owner = { ...connector.owner, credential: currentCredential(this.node, connector.owner) };
    const key = JSON.stringify([connector.id, owner, connector.config, group]);
    const entry = this.entries.values().find((each) => each.key === key && each.worker.isAlive) ??
      this.spawn({ ...connector, owner }, key);
    if (typeof entry === "string") return entry;
    const { worker, started } = entry;
    entry.leases++;
    const release = () => {
      if (--entry.leases === 0) worker.kill("it has no tasks");
    };
    return { worker, started, release };
  }

  private spawn({ name, owner }: StoredConnector, key: string): Entry | string {
    const { logger, services: { config } } = this.node;
    const { used, limit } = this.budget;
    if (used >= limit) return NO_SLOT;
    const shortage = this.node.memoryBudget.admitWorker();
    if (shortage !== null) return shortage;
    const { principal, host } = owner;
    const revocation = () => ownerRevocation(this.node, owner);
    const clientId = `connector-${name}`;
    const caller = { principal, host, role: "admin" as const, port: 0, clientId, revocation };
    const identity = {
      caller,
      connector: connectorAccess(name),
      isMaskExempt: isMaskExempt(config, name),
    };
    const worker = new WorkerProcess(this.node, identity, { connector: name });
    const entry = { connector: name, key, worker, revocation, started: worker.start(), leases: 0 };
    this.entries.add(entry);
    void worker.exited.then(() => this.entries.delete(entry));
    logger.info("started a Connect worker", { connector: name, pid: worker.pid });
    return entry;
  }

  /** Returns the newest process of each connector. */
  reports(): WorkerReport[] {
    const reports = [...this.entries]
      .flatMap(({ connector, worker: { usage } }) => usage ? { connector, ...usage } : []);
    return [...new Map(reports.map((report) => [report.connector, report])).values()];
  }

  /** A graceful stop would let a sink deliver the records that it has buffered. */
  killRevoked(): void {
    for (const { worker, revocation } of this.entries) {
      const reason = worker.isAlive ? revocation() : null;
      if (reason !== null) worker.kill(reason);
    }
  }

  async killAll(): Promise<void> {
    const workers = [...this.entries].map(({ worker }) => worker);
    for (const worker of workers) worker.kill("the node is shutting down");
    await Promise.all(workers.map(({ exited }) => exited));
  }
}
