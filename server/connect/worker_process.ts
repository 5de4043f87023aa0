/** The node's side of one worker process: it starts it, serves its calls, and kills it if it hangs or grows too large. */
import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { RawConfig } from "../../connect/config/config_def.ts";
import { requireNoEmptyVariables } from "../../connect/config/security_options.ts";
import type { NodeRole } from "../../connect/bucket/node_role.ts";
import { FatalError, RetriableError } from "../../connect/data/errors.ts";
import type { SourceOffset } from "../../connect/data/record.ts";
import type { StoredProblem } from "../../connect/data/task_problem.ts";
import type { Ledger } from "../../connect/store/offset_records.ts";
import { pluginVariables } from "../../connect/plugins/typescript/discovery.ts";
import {
  type Heartbeat,
  HEARTBEAT_INTERVAL_MS,
  type NodeCalls,
  type TaskOutcome,
  type TaskSample,
  type TaskSpec,
  WORKER_ERRORS,
  WORKER_FLAG,
  type WorkerCalls,
} from "../../connect/worker/protocol.ts";
import { Watchdog } from "../../lib/async/watchdog.ts";
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { Channel, ChannelClosedError } from "../../lib/ipc/channel.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import { cpuWaitMsOf, residentBytesOf } from "../../lib/os/process_usage.ts";
import { VERSION } from "../../lib/version.ts";
import type { MemoryKill } from "../child_process/memory_budget.ts";
import { type Child, spawnChild } from "../child_process/spawn.ts";
import { isWithheldFromPlugins, nodeRoleOf } from "./aws_role.ts";
import type { MemoryExit } from "./memory_kills.ts";
import type { NodeParts } from "./node_parts.ts";
import { connectorFileAccess } from "./protected_paths.ts";
import { Resolution, Secrets } from "./secrets.ts";
import { type WorkerIdentity, WorkerRequests } from "./worker_requests.ts";

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW_MAX = 1_000;

const ENTRY = new URL("../../connect/worker/entry.ts", import.meta.url);

/** The worker is killed after this many heartbeats without a response. */
const MISSED_HEARTBEATS_MAX = 60;

const MEMORY_KEY = "takhin.connect.worker.memory.bytes";
const HEAP_SHARE = 0.5;

const PROXY_VARIABLES = ["HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"]
  .flatMap((name) => [name, name.toLowerCase()]);

/** The node's side of one start of a task. */
export interface RunHandler {
  onState(state: "RUNNING" | "PAUSED"): void;
  onTopic(topic: string): void;
  onSample(sample: TaskSample): void;
  onProblems(problems: readonly StoredProblem[]): void;
  checkOffsetCapacity(records: readonly TextRecord[]): Promise<void>;
  readLedger(): Promise<Ledger>;
  confirmOwnership(): Promise<void>;
  readOffsets(): Promise<SourceOffset[]>;
}

export interface TaskRun {
  /** Rejects with `RetriableError` if the process exits. */
  readonly outcome: Promise<TaskOutcome>;
  setPaused(isPaused: boolean): void;
  resetTopics(): void;
  stop(): void;
}

function spawnWorker(memoryBytes: number, logger: LogOutput): Child {
  const child = spawnChild({
    name: "the Connect worker",
    entry: ENTRY,
    flag: WORKER_FLAG,
    heapMb: Math.round(memoryBytes * HEAP_SHARE / 2 ** 20),
    variables: { TZ: "UTC" },
    logger,
  });
  if (child !== null) return child;
  throw new FatalError(
    "Kafka Connect needs worker processes, which this program cannot start. Run the node with " +
      '"takhin start", or grant --allow-run and --allow-env.',
  );
}

export class WorkerProcess {
  readonly secrets: Secrets;
  /** Resolves with the cause once the process has exited. */
  readonly exited: Promise<string>;
  /** As of the last heartbeat. */
  usage: Pick<Heartbeat, "cpuSeconds" | "residentBytes"> | null = null;
  /** Set before `exited` resolves, unless other processes caused the shortage. */
  memoryExit: MemoryExit | null = null;
  private readonly child: Child;
  private readonly channel: Channel<WorkerCalls>;
  private readonly requests: WorkerRequests;
  private readonly runs = new Map<number, RunHandler>();
  private readonly resolutions = new SerialQueue();
  private readonly watchdog: Watchdog;
  private role: NodeRole | null = null;
  private budgetKill: MemoryKill | null = null;
  private lastRun = 0;
  private isLoading = true;

  /** Throws if the process cannot be created. `logFields` are added to its log lines. */
  constructor(private readonly node: NodeParts, identity: WorkerIdentity, logFields: LogFields) {
    const { config, clock } = node.services;
    this.secrets = new Secrets(config);
    const logger = workerLog({ logger: node.logger, clock }, this.secrets, logFields);
    const { pipe } = this.child = spawnWorker(config.number(MEMORY_KEY), logger);
    const onBroken = (id: number) => this.channel.notify("disconnected", id);
    this.requests = new WorkerRequests(node, identity, onBroken);
    const incoming = this.requests.throttle(pipe.incoming);
    this.channel = new Channel({ ...pipe, incoming }, WORKER_ERRORS);
    this.watchdog = new Watchdog(clock, {
      intervalMs: HEARTBEAT_INTERVAL_MS,
      missedMax: MISSED_HEARTBEATS_MAX,
      probe: () => this.heartbeat(),
      isLoading: () => this.isLoading,
      cpuWaitMs: () => cpuWaitMsOf(this.pid),
      precheck: () => {
        this.channel.notify("keepAlive");
        // The response cannot arrive while the node does not read.
        return this.enforceMemoryLimit() && !this.requests.isFull;
      },
      kill: () => {
        this.channel.close();
        this.requests.close();
        this.child.kill();
      },
    });
    const served = this.channel.serve(this.calls(logger), { isPaced: true })
      .finally(() => this.requests.close());
    this.exited = this.watchdog.untilExit(served, this.child.exited)
      .then((cause) => this.onExit(cause));
    node.memoryBudget.add({
      name: "a Connect worker",
      pid: this.pid,
      logFields,
      exited: this.child.exited,
      kill: (reason) => {
        this.budgetKill = reason;
        this.kill(reason.cause);
      },
    });
  }

  get pid(): number {
    return this.child.pid;
  }

  get isAlive(): boolean {
    return !this.channel.isClosed;
  }

  /** Must resolve before any other call. Rejects like `TaskRun.outcome`. */
  async start(): Promise<void> {
    const { config } = this.node.services;
    const pluginDirectories = config.list("takhin.connect.plugin.dirs");
    const names = [...PROXY_VARIABLES, ...await pluginVariables(pluginDirectories)]
      .filter((name) => !isWithheldFromPlugins(config, name));
    this.role = await nodeRoleOf(this.node);
    await this.orExit(this.channel.call("start", {
      version: VERSION,
      ...await connectorFileAccess(config),
      pluginDirectories,
      rolePolicy: this.role?.policy,
      variables: new Map(
        Object.entries(Deno.env.toObject()).filter(([name]) => names.includes(name)),
      ),
    }));
    this.isLoading = false;
  }

  runJob(job: unknown): Promise<unknown> {
    return this.orExit(this.channel.call("runJob", job));
  }

  /** Resolves one task's config per event loop iteration, because hundreds of tasks may start together. */
  resolveTaskConfig(config: RawConfig, signal: AbortSignal): Promise<RawConfig> {
    return this.resolutions.run(async () => {
      signal.throwIfAborted();
      await sleep(this.node.services.clock, 0);
      const resolved = await this.secrets.resolve(config);
      requireNoEmptyVariables(config, resolved);
      this.secrets.hideLiterals(resolved);
      return resolved;
    });
  }

  runTask(spec: TaskSpec, handler: RunHandler): TaskRun {
    const { channel, runs } = this;
    const run = ++this.lastRun;
    runs.set(run, handler);
    return {
      outcome: this.orExit(channel.call("runTask", run, spec)).finally(() => runs.delete(run)),
      setPaused: (isPaused) => channel.notify("setPaused", run, isPaused),
      resetTopics: () => channel.notify("resetTopics", run),
      stop: () => channel.notify("stopTask", run),
    };
  }

  /** `cause` completes "The worker process stopped: ". */
  kill(cause: string): void {
    this.watchdog.kill(cause);
  }

  /** Returns the cause with its remedy. */
  private onExit(cause: string): string {
    const tasks = this.runs.size;
    if (cause === this.budgetKill?.cause) {
      if (this.budgetKill.isOversized) this.memoryExit = { cause, limit: "node", tasks };
      return `${cause}; raise the memory limit`;
    }
    if (!cause.includes("out of memory")) return cause;
    this.memoryExit = { cause, limit: "worker", tasks };
    return `${cause}; increase ${MEMORY_KEY}`;
  }

  private async orExit<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } catch (error) {
      if (!(error instanceof ChannelClosedError)) throw error;
      throw new RetriableError(`The worker process stopped: ${await this.exited}.`);
    }
  }

  private calls(logger: LogOutput): NodeCalls {
    const { requests, runs } = this;
    // Only a job resolves variables this way, and it has one config.
    const resolution = new Resolution();
    const handlerOf = (run: number) => {
      if (!runs.has(run)) throw new RetriableError("The task has ended.");
      return runs.get(run)!;
    };
    return {
      log: (level, message, fields) => logger[level](message, fields),
      connect: (id, address, clientId) => requests.connect(id, address, clientId),
      request: (id, frame) => requests.request(id, frame),
      disconnect: (id) => requests.disconnect(id),
      requestRegistry: (path, body) => requests.requestRegistry(path, body),
      isMasked: (topic) => requests.isMasked(topic),
      resolveConfig: (config) => this.secrets.resolve(config, resolution),
      signS3Request: (request) => {
        if (this.role === null) throw new FatalError("The node's AWS role is not allowed.");
        return this.role.sign(request);
      },
      invalidateAwsCredentials: (accessKeyId) => this.role?.invalidate(accessKeyId),
      taskState: (run, state) => runs.get(run)?.onState(state),
      taskTopic: (run, topic) => runs.get(run)?.onTopic(topic),
      taskProblems: (run, problems) => runs.get(run)?.onProblems(problems),
      checkOffsetCapacity: (run, records) => handlerOf(run).checkOffsetCapacity(records),
      readLedger: (run) => handlerOf(run).readLedger(),
      confirmOwnership: (run) => handlerOf(run).confirmOwnership(),
      readOffsets: (run) => handlerOf(run).readOffsets(),
    };
  }

  /** Returns false if it has killed the process. */
  private enforceMemoryLimit(): boolean {
    const bytesMax = this.node.services.config.number(MEMORY_KEY);
    // The operating system also knows the size of a worker whose event loop is blocked.
    const bytes = residentBytesOf(this.pid) ?? this.usage?.residentBytes ?? 0;
    if (bytes > bytesMax) this.kill(`it ran out of memory at ${bytes} bytes`);
    return bytes <= bytesMax;
  }

  private heartbeat(): Promise<void> {
    return this.channel.call("heartbeat").then(({ samples, hasBlockedThread, ...usage }) => {
      if (hasBlockedThread) return this.kill("a plugin blocked its thread");
      this.usage = usage;
      for (const [run, sample] of samples) this.runs.get(run)?.onSample(sample);
    }).catch((error) => {
      if (this.isAlive) this.kill(`its heartbeat failed: ${error.message}`);
      throw error;
    });
  }
}

/**
 * Passes a worker's log lines on to the node's log, at a limited rate and without secrets. `context` is
 * added to every line.
 */
function workerLog(
  { logger, clock }: { readonly logger: LogOutput; readonly clock: Clock },
  secrets: Secrets,
  context: LogFields,
): LogOutput {
  let windowStartMs = -Infinity;
  let lines = 0;
  const at = (level: keyof LogOutput) => (message: string, fields: LogFields = {}) => {
    if (clock.monotonic() - windowStartMs >= WINDOW_MS) {
      windowStartMs = clock.monotonic();
      lines = 0;
    }
    if (++lines <= LINES_PER_WINDOW_MAX) {
      logger[level](secrets.redact(message), { ...secrets.redactValue(fields), ...context });
    } else if (lines === LINES_PER_WINDOW_MAX + 1) {
      logger.warn("dropping log lines of a Connect worker", { ...context, windowMs: WINDOW_MS });
    }
  };
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
