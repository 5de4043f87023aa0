/** Calls between the worker process's main thread and a sandbox, in both directions. */
import type { LogFields, LogOutput } from "../../../lib/logging/log_output.ts";
import type { ConfigKeys } from "../../../sdk/connect/api.d.ts";
import type { ConfigProblem, RawConfig } from "../../config/config_def.ts";
import type { ConnectRecord, JsonObject, SinkRecord, SourceOffset } from "../../data/record.ts";
import type { TaskIdentity } from "./adapters.ts";
import type { InstalledPlugin } from "./discovery.ts";
import { decodeError, encodeError, type ErrorMessage } from "./plugin_errors.ts";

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

export type CallMessage =
  | { readonly id: number; readonly method: string; readonly args: unknown[] }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: ErrorMessage };

type Calls<T> = Record<keyof T, (...args: never[]) => unknown>;

export class ThreadCalls<Remote extends Calls<Remote>> {
  private readonly pending = new Map<number, PromiseWithResolvers<unknown>>();
  private nextId = 0;
  private failure: Error | null = null;

  constructor(
    private readonly post: (message: CallMessage) => void,
    private readonly handlers: object,
  ) {}

  async call<M extends keyof Remote & string>(
    method: M,
    ...args: Parameters<Remote[M]>
  ): Promise<Awaited<ReturnType<Remote[M]>>> {
    if (this.failure !== null) throw this.failure;
    const id = this.nextId++;
    this.post({ id, method, args });
    const response = Promise.withResolvers<unknown>();
    this.pending.set(id, response);
    return await response.promise as Awaited<ReturnType<Remote[M]>>;
  }

  receive(message: CallMessage): void {
    if (this.failure !== null) return;
    if ("method" in message) return void this.respond(message.id, message.method, message.args);
    const response = this.pending.get(message.id);
    this.pending.delete(message.id);
    if ("error" in message) response?.reject(decodeError(message.error));
    else response?.resolve(message.result);
  }

  private async respond(id: number, method: string, args: unknown[]): Promise<void> {
    try {
      this.post({
        id,
        result: await Reflect.get(this.handlers, method).apply(this.handlers, args),
      });
    } catch (error) {
      this.post({ id, error: encodeError(error) });
    }
  }

  /** Rejects all pending and later calls. The first error is retained. */
  fail(error: Error): void {
    this.failure ??= error;
    for (const response of this.pending.values()) response.reject(this.failure);
    this.pending.clear();
  }
}
