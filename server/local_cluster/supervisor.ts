/** Keeps the nodes of one machine running: starts them, starts those again that died, stops them in order. */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { ChildListener, ChildNode, Launch, NodeEnd } from "./child_node.ts";
import { Restarts } from "./restarts.ts";

/** The message of the log line by which a node says that it serves clients. */
const READY = "takhin is ready";

/** The exit code of a node that cannot start as it is told to; trying again would not mend it. */
const USAGE = 2;

export interface SupervisorOptions {
  /** By node id, the file that the node's configuration is in. */
  readonly configFiles: ReadonlyMap<number, string>;
  readonly launch: Launch;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Gets what nodes write, line by line. */
  readonly onLog: (nodeId: number, line: string) => void;
  readonly onError: (nodeId: number, line: string) => void;
}

/** The cluster cannot start, or has come to its end. */
export class ClusterFailedError extends Error {
  override name = "ClusterFailedError";
}

/** How a process has ended, in words. */
function causeOf({ code, signal, lastWords }: NodeEnd): string {
  const how = signal === null ? `exit code ${code}` : `killed by ${signal}`;
  return lastWords === "" ? how : `${how}: ${lastWords}`;
}

interface Member {
  readonly id: number;
  readonly restarts: Restarts;
  child: ChildNode | null;
  /** The start that is due, if any. */
  pending: Timer | null;
}

export class Supervisor {
  private readonly members: readonly Member[];
  /** Nodes that have served clients since the cluster was started. */
  private readonly ready = new Set<number>();
  private readonly allReady = Promise.withResolvers<void>();
  private readonly failed = Promise.withResolvers<Error>();
  private isStopping = false;

  constructor(private readonly options: SupervisorOptions) {
    this.members = [...options.configFiles.keys()].map((id) => {
      return { id, restarts: new Restarts(), child: null, pending: null };
    });
    this.allReady.promise.catch(() => {}); // Whoever stops it while it starts waits for nothing else.
  }

  /**
   * Starts all nodes; fulfils once each has served clients. Throws `ClusterFailedError` where one of them cannot
   * start whatever is tried.
   */
  start(): Promise<void> {
    for (const member of this.members) this.launch(member);
    return this.allReady.promise;
  }

  /** Fulfils when no node is left that could be started again. */
  get ended(): Promise<Error> {
    return this.failed.promise;
  }

  private launch(member: Member): void {
    const { clock, launch, configFiles, onLog, onError } = this.options;
    const { id } = member;
    const startedMs = clock.monotonic();
    const listener: ChildListener = {
      onLog: (line) => {
        onLog(id, line);
        if (!this.ready.has(id) && line.includes(`"message":"${READY}"`)) this.noteReady(id);
      },
      onError: (line) => onError(id, line),
    };
    member.pending = null;
    member.child = launch(configFiles.get(id)!, listener);
    member.child.ended.then((end) => {
      member.child = null;
      if (!this.isStopping) this.followEnd(member, end, clock.monotonic() - startedMs);
    });
  }

  private noteReady(id: number): void {
    this.ready.add(id);
    if (this.ready.size === this.members.length) this.allReady.resolve();
  }

  private followEnd(member: Member, end: NodeEnd, ranMs: number): void {
    const { logger, clock } = this.options;
    const { id, restarts } = member;
    const cause = causeOf(end);
    if (end.code === USAGE && !this.ready.has(id)) {
      return this.allReady.reject(new ClusterFailedError(`node ${id} cannot start: ${cause}`));
    }
    const delayMs = restarts.delayAfter(ranMs);
    if (delayMs !== null) {
      logger.warn("a node has ended and is started again", { node: id, cause, delayMs });
      member.pending = clock.schedule(delayMs, () => this.launch(member));
      return;
    }
    logger.error("a node ends again and again, and is left alone", { node: id, cause });
    if (this.members.some(({ child, pending }) => child !== null || pending !== null)) return;
    this.failed.resolve(
      new ClusterFailedError(`no node is left; the last one ended with ${cause}`),
    );
  }

  /** Has all nodes look at their files again. */
  renew(): void {
    for (const { child } of this.members) child?.signal("SIGHUP");
  }

  /** Stops the nodes one after the other, so that each can hand over to those that are left. */
  async stop(): Promise<void> {
    this.isStopping = true;
    for (const { pending } of this.members) pending?.cancel();
    for (const { child } of this.members.toReversed()) {
      child?.signal("SIGTERM");
      await child?.ended;
    }
  }

  /** Ends all nodes at once. */
  async kill(): Promise<void> {
    this.isStopping = true;
    for (const { child, pending } of this.members) {
      pending?.cancel();
      child?.signal("SIGKILL");
    }
    await Promise.all(this.members.map(({ child }) => child?.ended));
  }
}
