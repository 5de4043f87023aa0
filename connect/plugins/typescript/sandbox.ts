/**
 * The thread in which a plugin runs, with only the permissions of its manifest. This protects against
 * mistakes, not against hostile code: the thread shares the worker process's memory and descriptors.
 */
import { awaitWithTimeout, type Clock, every, type Timer } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { FatalError } from "../../data/errors.ts";
import { reportBlockedThread } from "./blocked_threads.ts";
import type { InstalledPlugin } from "./discovery.ts";
import { decodeError } from "./plugin_errors.ts";
import {
  type HostCalls,
  type PluginDescription,
  type SandboxCalls,
  ThreadCalls,
} from "./thread_calls.ts";

const PING_INTERVAL_MS = 1000;
/** Intervals are counted instead of time, so that a suspended process does not fail its plugin. */
const MISSED_PINGS_MAX = 30;
const LOAD_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 3000;

/** Common libraries read these when they are loaded. */
const SYSTEM_INFORMATION = ["hostname", "osRelease", "cpus", "systemMemoryInfo", "uid", "gid"];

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
  private readonly worker: Worker;
  private readonly calls: ThreadCalls<SandboxCalls>;
  private readonly watchdog: Timer;
  private missedPings = 0;
  private stopTimer: Timer | null = null;
  private isTerminated = false;

  constructor(private readonly bundle: Bundle, private readonly host: SandboxHost) {
    const { name } = bundle.plugin;
    this.worker = new Worker(new URL("./sandbox_thread.ts", import.meta.url), {
      type: "module",
      name,
      deno: { permissions: permissionsOf(bundle.plugin) },
    });
    const handlers: Partial<HostCalls> = {
      offset: host.offset,
      reject: host.reject,
      log: (level, message, fields) => host.logger[level](message, { ...fields, plugin: name }),
      crash: (error) => this.terminate(decodeError(error)),
    };
    this.calls = new ThreadCalls((message) => this.worker.postMessage(message), handlers);
    this.worker.onmessage = ({ data }) => this.calls.receive(data);
    this.worker.onerror = (event) => {
      event.preventDefault();
      this.terminate(new FatalError(`the plugin ${name} crashed: ${event.message}`));
    };
    this.watchdog = every(host.clock, PING_INTERVAL_MS, () => this.checkLiveness());
    host.signal?.addEventListener("abort", this.abort);
    if (host.signal?.aborted) this.abort();
  }

  readonly call: ThreadCalls<SandboxCalls>["call"] = (method, ...args) =>
    this.calls.call(method, ...args);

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

  private checkLiveness(): void {
    if (this.missedPings++ === 0) {
      // A ping fails only after termination, which the other calls report.
      this.call("ping").then(() => this.missedPings = 0, () => {});
    }
    if (this.missedPings <= MISSED_PINGS_MAX) return;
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
    if (this.stopTimer !== null || this.isTerminated) return;
    this.notify("abort");
    this.stopTimer = this.host.clock.schedule(STOP_TIMEOUT_MS, () => {
      const fields = { plugin: this.bundle.plugin.name, timeoutMs: STOP_TIMEOUT_MS };
      this.host.logger.warn("terminating a plugin that did not stop in time", fields);
      // One ping may simply be in flight.
      if (this.missedPings > 1) reportBlockedThread(this.host.clock);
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
      if (!this.isTerminated) this.host.logger.warn("failed to close a plugin", fields);
    }
    this.terminate();
  }

  terminate(
    error: Error = new FatalError(`the plugin ${this.bundle.plugin.name} was stopped`),
  ): void {
    this.isTerminated = true;
    this.calls.fail(error);
    this.watchdog.cancel();
    this.stopTimer?.cancel();
    this.host.signal?.removeEventListener("abort", this.abort);
    this.worker.terminate();
  }
}
