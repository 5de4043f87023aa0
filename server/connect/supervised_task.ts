/** Runs one generation of a task on this node, and restarts it with backoff after a retriable failure. */
import { describeQuorum } from "../../client/admin/quorum.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { maskExemptionHint } from "../../connect/config/mask_exemption.ts";
import { FatalError, RetriableError } from "../../connect/data/errors.ts";
import type { SourceOffset } from "../../connect/data/record.ts";
import type { Restore } from "../../connect/data/restore.ts";
import { TaskProblemError } from "../../connect/data/task_problem.ts";
import type { StoredConnector } from "../../connect/store/connector.ts";
import type { Ledger } from "../../connect/store/offset_records.ts";
import { replicationSlotOf } from "../../connect/store/replication_slot.ts";
import { classifyFailure, type TaskFailure } from "../../connect/tasks/failure.ts";
import { STOP_TIMEOUT_MS } from "../../connect/tasks/task.ts";
import { awaitWithTimeout, sleep } from "../../lib/async/clock.ts";
import { principalText } from "../../security/principal.ts";
import type { TaskReport } from "../../services/host.ts";
import { DELAY_MS_MAX, RestartBackoff } from "../local_cluster/restart_backoff.ts";
import { fenceTasks } from "./cluster_operations.ts";
import { hasFailed, overBudgetError, recentKills, workerGroup } from "./memory_kills.ts";
import { type NodeParts, RUNTIME_CLIENT_ID } from "./node_parts.ts";
import { ownerRevocation } from "./owner_credentials.ts";
import type { StatusTopic } from "./status_topic.ts";
import { TaskPublisher } from "./task_publisher.ts";
import { LocalTaskState } from "./task_state.ts";
import type { WorkerLease, WorkerPool } from "./worker_pool.ts";
import type { RunHandler, TaskRun, WorkerProcess } from "./worker_process.ts";

const WAIT_MS_MAX = 30_000;
const METADATA_WAIT_MS_MAX = 10_000;
const POLL_MS = 50;

/** The worker is killed if a task has not stopped by then, because its event loop is blocked. */
const KILL_AFTER_MS = STOP_TIMEOUT_MS + 2_000;
const SLOT_POLL_MS = 500;
/** How long a shutdown waits for the last status. */
const LAST_STATUS_MS_MAX = 1_000;

/** The text of a data error may quote a record, which the log must not contain. */
const OMITTED_ERROR = "failed to process a record; see the task's status for details";

/** The properties of failures and problems that may quote a resolved value. */
const TEXTS = ["message", "trace", "cause", "remedy"];

/** What all tasks of a node share. */
export interface TaskRuntime {
  readonly node: NodeParts;
  readonly statuses: StatusTopic;
  readonly workers: WorkerPool;
  /** Applies all config changes so far, which stops the tasks that they replace. */
  catchUp(): Promise<void>;
  /** Returns the last restore, if any. Throws `FatalError` if the connector must wait for an operator. */
  checkRestore(connector: StoredConnector): Restore | undefined;
  /** Rejects if its external resource belongs to another connector. */
  checkClaim(connector: StoredConnector): Promise<void>;
  readOffsets(connector: string): Promise<SourceOffset[]>;
  checkOffsetCapacity(records: readonly TextRecord[]): Promise<void>;
  readLedger(connector: string): Promise<Ledger>;
}

/** The broker's errors specify neither whose ACLs are missing, nor how to exempt a connector from masking. */
function withHints(
  failure: TaskFailure,
  { name, owner: { principal } }: StoredConnector,
): TaskFailure {
  const hint = `The task runs as ${principalText(principal)}; add the ACL, and restart the task.`;
  const explain = (text: string) =>
    text.replace(/(?:Topic|Group) authorization failed\./, (error) => `${error} ${hint}`)
      .replace(
        /has masked fields.*/,
        () => `has masked fields (takhin.mask.fields). ${maskExemptionHint(name)}`,
      );
  return { ...failure, message: explain(failure.message), trace: explain(failure.trace) };
}

export class SupervisedTask {
  /** Resolves after `stop`, once this task and its predecessor have ended. */
  readonly ended: Promise<void>;
  private readonly stopping = new AbortController();
  private readonly state: LocalTaskState;
  private readonly publisher: TaskPublisher;
  private hasClaimed = false;
  private term: string | null = null;
  private current: { readonly run: TaskRun; readonly lease: WorkerLease } | null = null;

  /**
   * @param revocation Why the owner's credential is invalid. If it is set, the task only reports it.
   * @param predecessor Resolves when the task's previous generation on this node has ended.
   */
  constructor(
    private readonly runtime: TaskRuntime,
    private connector: StoredConnector,
    private readonly task: number,
    readonly revocation: string | null,
    predecessor?: Promise<void>,
  ) {
    this.state = new LocalTaskState(connector.tasks[task].isRestart ? "RESTARTING" : "UNASSIGNED");
    this.publisher = new TaskPublisher({
      ...{ node: runtime.node, statuses: runtime.statuses, task, state: this.state },
      connector: () => this.connector,
      signal: this.stopping.signal,
    });
    this.ended = Promise.resolve(predecessor).then(() => this.supervise());
  }

  get isStopped(): boolean {
    return this.stopping.signal.aborted;
  }

  get isRunning(): boolean {
    return this.current !== null;
  }

  /** Whether the connector has the same generation of this task. */
  matches({ id, tasks }: StoredConnector): boolean {
    return id === this.connector.id &&
      tasks[this.task].generation === this.connector.tasks[this.task].generation;
  }

  /** Takes a connector that `matches`, and the term of the status partition. Must also be called periodically. */
  update(connector: StoredConnector, term: string): void {
    const { targetState, topicsEpoch } = this.connector;
    this.connector = connector;
    const run = this.current?.run;
    if (connector.targetState !== targetState) run?.setPaused(connector.targetState === "PAUSED");
    if (connector.topicsEpoch !== topicsEpoch) run?.resetTopics();
    if (this.hasClaimed && this.term !== term) this.publisher.publish();
    this.term = term;
    void this.publisher.flush();
  }

  /** Lets the task commit its work. It writes no status afterward. */
  stop(): void {
    if (this.isStopped) return;
    this.stopping.abort();
    if (this.current === null) return;
    const { run, lease: { worker } } = this.current;
    run.stop();
    const kill = () => worker.kill(`task ${this.task} did not stop within ${KILL_AFTER_MS} ms`);
    const timer = this.runtime.node.services.clock.schedule(KILL_AFTER_MS, kill);
    void this.ended.then(() => timer.cancel());
  }

  /** Stops the task for a shutdown of the node, and marks it as unassigned. */
  async resign(): Promise<void> {
    const { logger, services: { clock } } = this.runtime.node;
    const ownsStatus = !this.isStopped;
    this.stop();
    await this.ended;
    if (!ownsStatus || this.state.state === "FAILED") return;
    this.state.enter("UNASSIGNED");
    const deadline = new AbortController();
    const written = this.publisher.write(deadline.signal).catch((error) => {
      logger.debug("failed to write the last status of a task", { error: String(error) });
    });
    await awaitWithTimeout(clock, LAST_STATUS_MS_MAX, written);
    deadline.abort();
  }

  report(): TaskReport {
    const { nodeId } = this.runtime.node.services;
    return {
      connector: this.connector.name,
      task: this.task,
      nodeId,
      ...this.state.report(),
      ...replicationSlotOf(this.connector) !== null && { hasReplicationSlot: true },
    };
  }

  private async supervise(): Promise<void> {
    const { logger, services: { clock } } = this.runtime.node;
    const backoff = new RestartBackoff();
    const fields = { connector: this.connector.name, task: this.task };
    while (!this.isStopped) {
      const startMs = clock.monotonic();
      const failure = await this.attempt().catch(classifyFailure);
      if (failure === null || this.isStopped) return;
      const restartDelayMs = failure.isRetriable
        ? backoff.delayAfter(clock.monotonic() - startMs) ?? DELAY_MS_MAX
        : null;
      this.state.fail(failure, restartDelayMs === null ? null : clock.now() + restartDelayMs);
      this.publisher.publish();
      const error = failure.kind === "data" ? OMITTED_ERROR : failure.message;
      if (restartDelayMs === null) return logger.error("task failed", { ...fields, error });
      logger.warn("task failed and will be restarted", { ...fields, error, restartDelayMs });
      await this.delay(restartDelayMs);
      this.state.restarts++;
      this.state.retryAtMs = undefined;
    }
  }

  /** Returns null if the task was stopped. */
  private async attempt(): Promise<TaskFailure | null> {
    await this.unlessStopped(this.claim());
    if (this.state.inheritedFailure) throw new TaskProblemError(this.state.inheritedFailure);
    if (this.revocation !== null) {
      const { name, type } = this.connector;
      // The killed worker's open transaction would block consumers until it timed out.
      if (type === "source") await fenceTasks(this.runtime.node, name, this.task, this.task + 1);
      await this.unlessStopped(this.confirmRevocation());
      throw new FatalError(
        `The credential of the connector's owner is no longer valid: ${this.revocation}. Review ` +
          "the config and write it again, which makes the connector run with your credential.",
      );
    }
    const divergence = this.runtime.node.storeDivergence?.();
    if (divergence) {
      throw new RetriableError(
        `Connectors do not run in a copy of a cluster: ${divergence.message}`,
      );
    }
    const restore = this.runtime.checkRestore(this.connector);
    await this.unlessStopped(this.runtime.checkClaim(this.connector));
    const lease = await this.leaseWorker();
    const { worker, started } = lease;
    try {
      await this.unlessStopped(started);
      const config = await this.unlessStopped(
        worker.resolveTaskConfig(this.connector.config, this.stopping.signal),
      );
      this.stopping.signal.throwIfAborted();
      const { name: connectorName, type, tasks: { length: taskCount }, targetState } =
        this.connector;
      const isPaused = targetState === "PAUSED";
      const spec = { connectorName, type, taskId: this.task, taskCount, config, isPaused };
      const { state: { problems }, connector: { snapshots, dismissed } } = this;
      const run = worker.runTask(
        { ...spec, restore, problems, snapshots, dismissed, secrets: [...worker.secrets.values] },
        this.handler(lease),
      );
      this.current = { run, lease };
      const { failure, sample } = await run.outcome;
      this.state.onSample(sample);
      const explained = failure && withHints(failure, this.connector);
      return worker.secrets.redactValue(explained, TEXTS);
    } catch (error) {
      return worker.secrets.redactValue(
        classifyFailure(this.countMemoryKill(worker) ?? error),
        TEXTS,
      );
    } finally {
      this.current = null;
      this.state.onRunEnded();
      lease.release();
    }
  }

  private get memoryKillsMs(): number[] {
    return recentKills(this.state.memoryKillsMs ?? [], this.runtime.node.services.clock.now());
  }

  /** Returns an error if the task's worker has run out of memory too often. */
  private countMemoryKill({ memoryExit }: WorkerProcess): Error | null {
    if (memoryExit === null || this.current === null) return null;
    const { memoryBudget, services: { clock } } = this.runtime.node;
    // A worker that reaches its own limit does not endanger the node, so a task that makes progress may continue.
    const isExcused = this.state.hasRunCommitted || !memoryBudget.hasLimit;
    if (memoryExit.limit === "worker" && isExcused) return null;
    const { length: kills } = this.state.memoryKillsMs = [...this.memoryKillsMs, clock.now()];
    if (!hasFailed(kills, memoryExit.tasks)) return null;
    return overBudgetError(this.connector.name, kills, memoryExit);
  }

  /** A node that has lost the task fails here, before its producer would fence the new owner's. */
  private async claim(): Promise<void> {
    await this.runtime.catchUp();
    this.stopping.signal.throwIfAborted();
    // A new config may move a source partition to another task, so no earlier task may still commit (KIP-618).
    // The first status tells the other tasks that this one's predecessor is fenced.
    const { runtime: { node }, connector: { name, type, tasks }, task } = this;
    if (type === "source" && tasks.length > 1) await fenceTasks(node, name, task, task + 1);
    this.hasClaimed = true;
    await this.publisher.write();
  }

  /** A config can arrive before the metadata with its credential. The supervisor then replaces this task. */
  private async confirmRevocation(): Promise<void> {
    const { node, node: { services } } = this.runtime;
    using client = node.host.internalClient(RUNTIME_CLIENT_ID);
    const end = (await describeQuorum(client)).leader?.logEndOffset ?? 0;
    for (let ms = 0; ms < METADATA_WAIT_MS_MAX && !this.isStopped; ms += POLL_MS) {
      if (services.image.offset + 1 >= end && ownerRevocation(node, this.connector.owner)) return;
      await this.delay(POLL_MS);
    }
  }

  private async leaseWorker(): Promise<WorkerLease> {
    for (;;) {
      this.stopping.signal.throwIfAborted();
      const group = workerGroup(this.task, this.memoryKillsMs.length);
      const lease = this.runtime.workers.lease(this.connector, group);
      if (typeof lease !== "string") return lease;
      if (this.state.trace !== lease) {
        this.state.enter("UNASSIGNED", lease);
        this.publisher.publish();
      }
      await this.delay(SLOT_POLL_MS);
    }
  }

  private handler({ worker }: WorkerLease): RunHandler {
    const { runtime, publisher, state, stopping: { signal } } = this;
    return {
      onState(next) {
        state.enter(next);
        publisher.publish();
      },
      onTopic: (topic) => publisher.addTopic(topic),
      onSample(sample) {
        const published = JSON.stringify(state.progress);
        state.onSample(worker.secrets.redactValue(sample, [...TEXTS, "phase", "activity"]));
        if (JSON.stringify(state.progress) !== published) publisher.publish();
      },
      onProblems(problems) {
        state.problems = worker.secrets.redactValue(problems, TEXTS);
        publisher.publish();
      },
      checkOffsetCapacity: (records) => runtime.checkOffsetCapacity(records),
      readLedger: () => runtime.readLedger(this.connector.name),
      confirmOwnership: async () => {
        // A task that starts after the REST API has fenced it must see that it was stopped.
        await runtime.catchUp();
        await publisher.write();
        await fenceEarlierTasks(runtime.node, runtime.statuses, () => this.connector, signal);
      },
      readOffsets: () => runtime.readOffsets(this.connector.name),
    };
  }

  /** Ends early if the task is stopped. */
  private delay(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.runtime.node.services.clock.schedule(ms, resolve);
    return this.unlessStopped(promise).catch(() => timer.cancel());
  }

  /** Settles as `work` does, but rejects as soon as the task is stopped. */
  private unlessStopped<T>(work: Promise<T>): Promise<T> {
    const { signal } = this.stopping;
    return new Promise((resolve, reject) => {
      const abort = () => reject(signal.reason);
      if (signal.aborted) abort();
      signal.addEventListener("abort", abort);
      work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
    });
  }
}

/** Fences the tasks that were removed, and waits until every other task has fenced its predecessor. */
async function fenceEarlierTasks(
  node: NodeParts,
  statuses: StatusTopic,
  connector: () => StoredConnector,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = node.services;
  const { name, tasks, taskIdsUsed } = connector();
  await fenceTasks(node, name, tasks.length, taskIdsUsed);
  const deadlineMs = clock.monotonic() + WAIT_MS_MAX;
  for (const [task, { partition }] of tasks.entries()) {
    while ((await statuses.read(partition)).taskStatus(connector(), task) === null) {
      signal.throwIfAborted();
      if (clock.monotonic() > deadlineMs) {
        throw new RetriableError(`Timed out waiting for task ${task} to take over its new config.`);
      }
      await sleep(clock, POLL_MS);
    }
  }
}
