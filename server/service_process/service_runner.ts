/**
 * Starts the service process on first use, kills it if it hangs, and restarts it on the next use after
 * a failure (ADR 26). A node that never uses a service loads nothing but this file.
 */
import type { Services } from "../../broker/dispatch/services.ts";
import type { MetadataLoader } from "../../cluster/metadata/metadata_loader.ts";
import { Watchdog } from "../../lib/async/watchdog.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import { awaitWithTimeout, sleep } from "../../lib/async/clock.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import { cpuWaitMsOf } from "../../lib/os/process_usage.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  HttpService,
  SchemaListener,
  SchemaQuery,
  SchemaSource,
  SchemaVerdict,
} from "../../services/host.ts";
import type { MemoryBudget } from "../child_process/memory_budget.ts";
import { errorResponse } from "../http/responses.ts";
import { DELAY_MS_MAX, RestartBackoff } from "../local_cluster/restart_backoff.ts";
import type { NodeServiceHost } from "../service_host.ts";
import type { ForwardedContext } from "./node/exchanges.ts";
import type { Launched, Launcher } from "./node/launchers.ts";
import type { Session } from "./node/session.ts";
import type { ProcessStatus } from "./protocol.ts";

/** The process is killed after this many probes without a response. */
export const PROBE_INTERVAL_MS = 2_000;
export const MISSED_PROBES_MAX = 30;

/** A request waits for the restart if the backoff ends within this time, and otherwise fails. */
const BACKOFF_WAIT_MS_MAX = 1_000;

/** How long responses may still take after the node has stopped serving. */
const STOP_GRACE_MS = 1_000;

export interface ServiceRunnerOptions {
  readonly services: Services;
  readonly host: NodeServiceHost;
  readonly loader: Pick<MetadataLoader, "onImage">;
  readonly mounts: readonly HttpService[];
  readonly memoryBudget?: Pick<MemoryBudget, "add">;
  /** Tried in order at every start. By default, the services run on the node's thread. */
  readonly launchers?: readonly Launcher[];
}

class UnavailableError extends Error {
  override name = "UnavailableError";

  constructor(cause: string, readonly retryAfterMs = 0) {
    super(
      `The console, schema registry, REST proxy and Connect REST API are unavailable: ${cause}.`,
    );
  }
}

interface Run {
  readonly launched: Launched;
  readonly session: Session;
  /** Resolves with the cause once the process has stopped. */
  readonly stopped: Promise<string>;
}

export class ServiceRunner implements SchemaSource {
  readonly onSchemaValidity = new Listeners<Parameters<SchemaListener>>();
  readonly onSchemasLost = new Listeners<[]>();
  /** How often the services have failed to start, crashed or been killed. */
  failures = 0;
  /** As of the last probe. Null unless a separate process is running. */
  status: ProcessStatus | null = null;
  /** As of the last probe, wherever the services run. */
  budgets: readonly BudgetUsage[] = [];
  private current: Run | null = null;
  private running: Promise<Run> | null = null;
  private readonly backoff = new RestartBackoff();
  private restartMs = -Infinity;
  private isClosing = false;

  constructor(private readonly options: ServiceRunnerOptions) {
    options.loader.onImage((image, changes) =>
      this.current?.session.mirror.onImage(image, changes)
    );
    options.services.config.onChange(() => this.current?.session.mirror.onConfigChange());
  }

  /** Responds with 503 if the process fails. Rejects if the service's handler throws. */
  async handle(request: Request, context: ForwardedContext): Promise<Response> {
    try {
      return await this.use(({ exchanges }) => exchanges.forward(request, context));
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      const retryAfterS = Math.max(1, Math.ceil(error.retryAfterMs / 1000));
      return errorResponse(503, error.message, { "retry-after": String(retryAfterS) });
    }
  }

  async checkSchemas(queries: readonly SchemaQuery[]): Promise<SchemaVerdict[]> {
    try {
      return await this.use(({ channel }) => channel.call("checkSchemas", queries));
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      // This error code guarantees that nothing was appended, so producers retry.
      throw new KafkaError("NOT_ENOUGH_REPLICAS", error.message);
    }
  }

  /** Runs `work` once the process has the node's current state. Throws `UnavailableError`. */
  private async use<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const { session, stopped } = await (this.running ??= this.start().catch((error) => {
      this.running = null;
      throw error;
    }));
    try {
      await session.mirror.sent;
      return await work(session);
    } catch (error) {
      if (!session.channel.isClosed) throw error;
      throw new UnavailableError(
        `their process stopped during the request, which may have taken effect (${await stopped})`,
      );
    }
  }

  private async start(): Promise<Run> {
    const { mounts, services: { clock, logger } } = this.options;
    const waitMs = this.restartMs - clock.monotonic();
    if (waitMs > BACKOFF_WAIT_MS_MAX) {
      throw new UnavailableError("their process keeps failing; see the node's log", waitMs);
    }
    if (waitMs > 0) await sleep(clock, waitMs);
    const inThread: Launcher = async () =>
      (await import("./node/launchers.ts")).launchInThread(mounts, clock);
    for (const launcher of this.options.launchers ?? [inThread]) {
      if (this.isClosing) break;
      try {
        const run = await this.launch(launcher);
        if (run !== null) return run;
      } catch (error) {
        if (this.isClosing) break;
        this.failures++;
        logger.error("failed to start the service process", { cause: (error as Error).message });
      }
    }
    if (this.isClosing) throw new UnavailableError("the node is shutting down");
    throw new UnavailableError("their process failed to start; see the node's log", this.delay(0));
  }

  private async launch(launcher: Launcher): Promise<Run | null> {
    const { host, services, services: { clock, logger } } = this.options;
    const { Session } = await import("./node/session.ts");
    const launched = await launcher(logger);
    if (launched === null) return null;
    const onSchemaValidity: SchemaListener = (...event) => this.onSchemaValidity.emit(...event);
    const session = new Session(launched.pipe, { services, host, onSchemaValidity });
    const run = this.current = { launched, session, stopped: this.supervise(launched, session) };
    if (this.isClosing) this.stop();
    await session.started.catch(async (error) => {
      const hasExited = session.channel.isClosed;
      launched.kill();
      const cause = await run.stopped;
      throw hasExited ? new Error(cause) : error;
    });
    const { pid } = launched;
    if (pid !== null) logger.info("started the service process", { pid });
    else if (this.options.launchers) logger.info("started the services in a worker thread");
    const startMs = clock.monotonic();
    void run.stopped.then((cause) => {
      this.running = null;
      if (this.isClosing) return;
      this.failures++;
      const restartDelayMs = this.delay(clock.monotonic() - startMs);
      logger.error("the service process failed", { pid, cause, restartDelayMs });
    });
    return run;
  }

  /** Starts the backoff, and returns its duration. */
  private delay(ranMs: number): number {
    const delayMs = this.backoff.delayAfter(ranMs) ?? DELAY_MS_MAX;
    this.restartMs = this.options.services.clock.monotonic() + delayMs;
    return delayMs;
  }

  /** Probes the process until its channel closes. Resolves with the cause once it has stopped. */
  private async supervise(launched: Launched, { channel, ended }: Session): Promise<string> {
    let isLoading = true;
    const watchdog = new Watchdog(this.options.services.clock, {
      intervalMs: PROBE_INTERVAL_MS,
      missedMax: MISSED_PROBES_MAX,
      probe: async () => {
        const status = await channel.call("status");
        isLoading = false;
        this.budgets = status.budgets;
        if (launched.pid !== null) this.status = status;
      },
      isLoading: () => isLoading,
      cpuWaitMs: () => launched.pid === null ? null : cpuWaitMsOf(launched.pid),
      kill: () => launched.kill(),
    });
    watchdog.check();
    if (launched.pid !== null) {
      this.options.memoryBudget?.add({
        name: "the service process",
        pid: launched.pid,
        // Schema validation needs it, and so does an operator who wants to stop a connector.
        isEssential: true,
        exited: launched.exited,
        kill: ({ cause }) => watchdog.kill(cause),
      });
    }
    // Nothing would report a deleted schema until the next process has started.
    const served = ended.finally(() => this.onSchemasLost.emit());
    const cause = await watchdog.untilExit(served, launched.exited);
    this.current = this.status = null;
    this.budgets = [];
    return cause;
  }

  /** Ends the streams and jobs of the services. No process starts afterward. */
  async closeServices(): Promise<void> {
    // A request that is waiting for the process is still served.
    const run = await this.running?.catch(() => null);
    this.isClosing = true;
    await run?.session.channel.call("closeServices").catch((error) => {
      if (!run.session.channel.isClosed) throw error;
    });
  }

  /** Closes the schema registry's reader. Responses in flight can still complete. */
  closeShared(): void {
    this.isClosing = true;
    this.current?.session.channel.notify("closeShared");
  }

  /** Stops the process once the HTTP servers have closed, or earlier if they wait for it too long. */
  async stopWith(httpClosed: Promise<void>): Promise<void> {
    await awaitWithTimeout(this.options.services.clock, STOP_GRACE_MS, httpClosed);
    await Promise.all([this.stop(), httpClosed]);
  }

  /** Stops the process immediately. It has no state to save. */
  stop(): Promise<unknown> {
    this.isClosing = true;
    const { current } = this;
    current?.session.channel.close();
    current?.launched.kill();
    return current?.stopped ?? Promise.resolve();
  }
}
