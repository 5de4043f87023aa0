/** The node components that metrics and health checks read. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { TieringView } from "../../cluster/tiering/tiering.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import type { Server } from "../../broker/network/server.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import type { Family } from "../../metrics/family.ts";
import type { Selection } from "./selection.ts";
import type { Occurrence } from "../../protocol/problems/problem.ts";
import type { TaskReport } from "../../services/host.ts";
import type { NodeSecurity } from "../node_security.ts";
import type { NodeState } from "../../broker/lifecycle/node_state.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { ProcessStatus } from "../service_process/protocol.ts";
import type { BudgetMonitor } from "./budget_monitor.ts";
import type { EventLoopMonitor } from "./event_loop_monitor.ts";
import type { MemoryMonitor } from "./memory_monitor.ts";
import type { MetadataMonitor } from "./metadata_monitor.ts";
import type { InternalTopicMonitor } from "../internal_topic_monitor.ts";

/** The resource usage of a connector's worker process. */
export interface WorkerReport {
  readonly connector: string;
  readonly cpuSeconds: number;
  readonly residentBytes: number;
}

/** server/mirror/ implements it, so that a node without a mirror loads none of that code. */
export interface MirrorView {
  problems(showsNames: boolean): Steps<Occurrence[]>;
  families(selection: Selection): Steps<Family[]>;
}

export interface NodeView {
  readonly services: Services;
  /** Connections to the other brokers. */
  readonly brokers: Pick<PeerConnections, "request">;
  readonly client: ClusterClient;
  readonly files: FileSystem;
  readonly server: Server;
  readonly security: NodeSecurity;
  readonly internalTopics: Pick<InternalTopicMonitor, "problems">;
  readonly serviceRunner: {
    readonly failures: number;
    readonly status: ProcessStatus | null;
    readonly budgets: readonly BudgetUsage[];
  };
  readonly connect: {
    remoteTasks(): Promise<RemoteTasks>;
    localTasks(): TaskReport[];
    localWorkers(): WorkerReport[];
    budgets(): BudgetUsage[];
  };
  /** Null without an object store, and until the broker has opened it. */
  readonly tiering: () => TieringView | null;
  /** Null unless the cluster has a mirror. */
  readonly mirror: () => MirrorView | null;
  readonly state: NodeState;
  readonly eventLoop: EventLoopMonitor;
  readonly memory: MemoryMonitor;
  readonly memoryBudget: { readonly shortage: string | null };
  readonly budgets: BudgetMonitor;
  readonly httpConnectionBudget: () => BudgetUsage;
  readonly logging: { readonly droppedLines: number };
  readonly metadata: MetadataMonitor;
}

/** The Connect tasks of the other brokers. */
export interface RemoteTasks {
  readonly tasks: readonly TaskReport[];
  readonly isComplete: boolean;
}
