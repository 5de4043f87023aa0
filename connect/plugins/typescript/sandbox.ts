/**
 * The thread in which a plugin runs, with only the permissions of its manifest. This protects against
 * mistakes, not against hostile code: the thread shares the worker process's memory and descriptors.
 */
import { WorkerThread } from "../../../lib/async/calls.ts";
import { Watchdog } from "../../../lib/async/watchdog.ts";
import { awaitWithTimeout, type Clock, type Timer } from "../../../lib/async/clock.ts";
import type { LogFields, LogOutput } from "../../../lib/logging/log_output.ts";
import type { ConfigKeys } from "../../../sdk/connect/api.d.ts";
import type { ConfigProblem, RawConfig } from "../../config/config_def.ts";
import type { ConnectRecord, JsonObject, SinkRecord, SourceOffset } from "../../data/record.ts";
import type { TaskIdentity } from "./adapters.ts";
import { FatalError } from "../../data/errors.ts";
import { reportBlockedThread } from "./blocked_threads.ts";
import type { InstalledPlugin } from "./discovery.ts";
import { decodeError, type ErrorMessage, PLUGIN_ERRORS } from "./plugin_errors.ts";

const PING_INTERVAL_MS = 1000;
const MISSED_PINGS_MAX = 30;
const LOAD_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 3000;

/** Common libraries read these when they are loaded. */
const SYSTEM_INFORMATION = ["hostname", "osRelease", "cpus", "systemMemoryInfo", "uid", "gid"];

export interface PluginDescription {
  readonly keys: ConfigKeys;
  readonly tasksMax: number;
  readonly hasValidate: boolean;
}

export interface SandboxBatch {
  readonly records: readonly ConnectRecord[];
  readonly offsets: readonly SourceOffset[];
  readonly hasOnCommit: boolean;
}

/** A sandbox runs one task, or one validation. */
export interface SandboxCalls {
  ping(): void;
  load(plugin: InstalledPlugin, code: string): Promise<PluginDescription>;
  validate(config: RawConfig): Promise<readonly ConfigProblem[]>;
  startSource(config: RawConfig, task: TaskIdentity): void;
  /** Returns null once the source has ended. */
  nextBatch(): Promise<SandboxBatch | null>;
  /** Reports the commit of the oldest batch that has `onCommit`. */
  committed(): Promise<void>;
  startSink(config: RawConfig, task: TaskIdentity): Promise<void>;
  put(records: readonly SinkRecord[]): Promise<void>;
  flush(): Promise<void>;
  startTransform(config: RawConfig): Promise<void>;
  transform(records: readonly ConnectRecord[]): Promise<(ConnectRecord | ErrorMessage | null)[]>;
  abort(): void;
  close(): Promise<void>;
}

export interface HostCalls {
  log(level: keyof LogOutput, message: string, fields: LogFields): void;
  /** Reports a failure outside of any call. */
  crash(error: ErrorMessage): void;
  offset(partition: JsonObject): JsonObject | null;
  /** `index` is the record's position in the current `put`. */
  reject(index: number, error: ErrorMessage): Promise<void>;
}

/** A plugin, with the code that was read when it was loaded. */
export interface Bundle {
  readonly plugin: InstalledPlugin;
  readonly code: string;
}

export interface SandboxHost extends Partial<Pick<HostCalls, "offset" | "reject">> {
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly signal?: AbortSignal;
}

function permissionsOf({ hosts, directories, variables }: InstalledPlugin): Deno.PermissionOptions {
  // Deno takes an empty list as a grant of everything.
  const only = (list: readonly string[]) => list.length > 0 && [...list];
  return {
    net: hosts.includes("*") || only(hosts),
    read: only([...directories.read, ...directories.write]),
    write: only(directories.write),
    env: only(variables),
    sys: SYSTEM_INFORMATION,
    run: false,
    ffi: false,
    import: false,
  };
}

export class Sandbox {
  private readonly thread: WorkerThread<SandboxCalls>;
  private readonly watchdog: Watchdog;
  private stopTimer: Timer | null = null;

  constructor(private readonly bundle: Bundle, private readonly host: SandboxHost) {
    const { name } = bundle.plugin;
    const methods: Partial<HostCalls> = {
      offset: host.offset,
      reject: host.reject,
      log: (level, message, fields) => host.logger[level](message, { ...fields, plugin: name }),
      crash: (error) => this.terminate(decodeError(error)),
    };
    this.thread = new WorkerThread(new URL("./sandbox_thread.ts", import.meta.url), {
      name,
      deno: { permissions: permissionsOf(bundle.plugin) },
      errors: PLUGIN_ERRORS,
      methods,
      onCrash: (message) =>
        this.terminate(new FatalError(`the plugin ${name} crashed: ${message}`)),
    });
    this.watchdog = new Watchdog(host.clock, {
      intervalMs: PING_INTERVAL_MS,
      missedMax: MISSED_PINGS_MAX,
      probe: () => this.call("ping"),
      kill: () => this.terminateBlocked(),
    });
    host.signal?.addEventListener("abort", this.abort);
    if (host.signal?.aborted) this.abort();
  }

  readonly call: WorkerThread<SandboxCalls>["call"] = (method, ...args) =>
    this.thread.call(method, ...args);

  /** Makes a call whose result is not awaited. Its failure fails the next call. */
  notify(method: "abort" | "committed"): void {
    this.call(method).catch((error) => this.terminate(error));
  }

  /** Runs the bundle's top-level code. */
  async load(): Promise<PluginDescription> {
    const { plugin, code } = this.bundle;
    try {
      const loading = this.call("load", plugin, code);
      const description = await awaitWithTimeout(this.host.clock, LOAD_TIMEOUT_MS, loading);
      if (description === null) throw new Error(`timed out after ${LOAD_TIMEOUT_MS} ms`);
      return description;
    } catch (error) {
      const { message } = error as Error;
      throw new FatalError(`failed to load the plugin ${plugin.bundlePath}: ${message}`);
    }
  }

  private terminateBlocked(): void {
    reportBlockedThread(this.host.clock);
    this.terminate(
      new FatalError(
        `the plugin ${this.bundle.plugin.name} was terminated, because it blocked its thread for ` +
          `${MISSED_PINGS_MAX * PING_INTERVAL_MS} ms; check it for an endless loop`,
      ),
    );
  }

  /** Aborts the plugin's signal, and terminates the plugin if it is still running after the timeout. */
  private readonly abort = (): void => {
    if (this.stopTimer !== null || this.thread.isClosed) return;
    this.notify("abort");
    this.stopTimer = this.host.clock.schedule(STOP_TIMEOUT_MS, () => {
      const fields = { plugin: this.bundle.plugin.name, timeoutMs: STOP_TIMEOUT_MS };
      this.host.logger.warn("terminating a plugin that did not stop in time", fields);
      // One ping may simply be in flight.
      if (this.watchdog.missed > 1) reportBlockedThread(this.host.clock);
      this.terminate();
    });
  };

  /** Lets the plugin release its resources, and ends the thread. A failure is only logged. */
  async close(): Promise<void> {
    this.abort();
    try {
      await this.call("close");
    } catch (error) {
      const fields = { plugin: this.bundle.plugin.name, error: (error as Error).message };
      if (!this.thread.isClosed) this.host.logger.warn("failed to close a plugin", fields);
    }
    this.terminate();
  }

  terminate(
    error: Error = new FatalError(`the plugin ${this.bundle.plugin.name} was stopped`),
  ): void {
    this.thread.fail(error);
    this.watchdog.timer.cancel();
    this.stopTimer?.cancel();
    this.host.signal?.removeEventListener("abort", this.abort);
  }
}
