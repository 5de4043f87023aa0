/**
 * Supervises the node processes of a local cluster: starts them, restarts those that exit, and
 * shuts them down gracefully.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { ChildListener, ChildNode, Launch, NodeExit } from "./child_node.ts";
import { RestartBackoff } from "./restart_backoff.ts";

/** The message that a node logs once it serves clients. */
const READY = "takhin is ready";

/** The exit code for an invalid configuration, which a restart would not fix. */
const USAGE_EXIT_CODE = 2;

export interface SupervisorOptions {
  /** The configuration file of each node, by ID. */
  readonly configFiles: ReadonlyMap<number, string>;
  readonly launch: Launch;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Receives the nodes' output, line by line. */
  readonly onLog: (nodeId: number, line: string) => void;
  readonly onError: (nodeId: number, line: string) => void;
}

/** The cluster failed to start, or all of its nodes have failed. */
export class ClusterFailedError extends Error {
  override name = "ClusterFailedError";
}

/** Describes why a process exited. */
function describeExit({ code, signal, lastErrorLine }: NodeExit): string {
  const status = signal === null ? `exit code ${code}` : `killed by ${signal}`;
  return lastErrorLine === "" ? status : `${status}: ${lastErrorLine}`;
}

interface SupervisedNode {
  readonly id: number;
  readonly restarts: RestartBackoff;
  child: ChildNode | null;
  /** The scheduled restart, if any. */
  pending: Timer | null;
}

export class Supervisor {
  private readonly members: readonly SupervisedNode[];
  /** Nodes that have served clients since the cluster was started. */
  private readonly ready = new Set<number>();
  private readonly allReady = Promise.withResolvers<void>();
  private readonly failed = Promise.withResolvers<Error>();
  private isStopping = false;

  constructor(private readonly options: SupervisorOptions) {
    this.members = [...options.configFiles.keys()].map((id) => {
      return { id, restarts: new RestartBackoff(), child: null, pending: null };
    });
    // Avoid an unhandled rejection if the caller stops the cluster during startup.
    this.allReady.promise.catch(() => {});
  }

  /**
   * Starts all nodes, and resolves once each has become ready. Rejects with `ClusterFailedError` if
   * a node fails in a way that a restart cannot fix.
   */
  start(): Promise<void> {
    for (const member of this.members) this.launch(member);
    return this.allReady.promise;
  }

  /** Resolves when all nodes have exited and none will be restarted. */
  get ended(): Promise<Error> {
    return this.failed.promise;
  }

  private launch(member: SupervisedNode): void {
    const { clock, launch, configFiles, onLog, onError } = this.options;
    const { id } = member;
    const startedMs = clock.monotonic();
    const listener: ChildListener = {
      onLog: (line) => {
        onLog(id, line);
        if (!this.ready.has(id) && line.includes(`"message":"${READY}"`)) this.markReady(id);
      },
      onError: (line) => onError(id, line),
    };
    member.pending = null;
    member.child = launch(configFiles.get(id)!, listener);
    member.child.ended.then((exit) => {
      member.child = null;
      if (!this.isStopping) this.handleExit(member, exit, clock.monotonic() - startedMs);
    });
  }

  private markReady(id: number): void {
    this.ready.add(id);
    if (this.ready.size === this.members.length) this.allReady.resolve();
  }

  private handleExit(member: SupervisedNode, exit: NodeExit, ranMs: number): void {
    const { logger, clock } = this.options;
    const { id, restarts } = member;
    const cause = describeExit(exit);
    if (exit.code === USAGE_EXIT_CODE && !this.ready.has(id)) {
      return this.allReady.reject(new ClusterFailedError(`node ${id} failed to start: ${cause}`));
    }
    const delayMs = restarts.delayAfter(ranMs);
    if (delayMs !== null) {
      logger.warn("node exited; restarting it", { node: id, cause, delayMs });
      member.pending = clock.schedule(delayMs, () => this.launch(member));
      return;
    }
    logger.error("node keeps exiting; not restarting it again", { node: id, cause });
    if (this.members.some(({ child, pending }) => child !== null || pending !== null)) return;
    this.failed.resolve(
      new ClusterFailedError(`all nodes have failed; the last one: ${cause}`),
    );
  }

  /** Sends SIGHUP to all nodes, which makes them reload their keys and certificates. */
  reload(): void {
    for (const { child } of this.members) child?.signal("SIGHUP");
  }

  /** Stops the nodes one at a time, so that each can transfer leadership to the remaining ones. */
  async stop(): Promise<void> {
    this.isStopping = true;
    for (const { pending } of this.members) pending?.cancel();
    for (const { child } of this.members.toReversed()) {
      await child?.stop();
      await child?.ended;
    }
  }

  /** Kills all nodes immediately. */
  async kill(): Promise<void> {
    this.isStopping = true;
    for (const { child, pending } of this.members) {
      pending?.cancel();
      child?.signal("SIGKILL");
    }
    await Promise.all(this.members.map(({ child }) => child?.ended));
  }
}
