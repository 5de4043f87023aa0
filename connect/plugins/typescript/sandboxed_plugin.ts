/** Implements the runtime's plugin interfaces by calling a TypeScript plugin in its sandbox. */
import { systemClock } from "../../../lib/async/clock.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { parseConfig, type RawConfig } from "../../config/config_def.ts";
import { FatalError } from "../../data/errors.ts";
import type { ConnectRecord, SinkRecord } from "../../data/record.ts";
import type {
  Plugin,
  PluginContext,
  SinkTask,
  SinkTaskContext,
  SourceBatch,
  SourceTaskContext,
  Transformation,
} from "../plugin.ts";
import { identityOf, toConfigDef } from "./adapters.ts";
import { restoreRecord } from "./cloned_records.ts";
import type { InstalledPlugin } from "./discovery.ts";
import { decodeError } from "./plugin_errors.ts";
import { type Bundle, Sandbox, type SandboxHost } from "./sandbox.ts";

async function inSandbox<T>(
  bundle: Bundle,
  { clock, logger }: SandboxHost,
  use: (sandbox: Sandbox) => Promise<T>,
): Promise<T> {
  const sandbox = new Sandbox(bundle, { clock, logger });
  try {
    return await use(sandbox);
  } finally {
    sandbox.terminate();
  }
}

async function* readSource(
  bundle: Bundle,
  config: RawConfig,
  context: SourceTaskContext,
): AsyncGenerator<SourceBatch> {
  const { clock, logger, signal } = context;
  const offset: SandboxHost["offset"] = (partition) => context.offset(partition);
  const sandbox = new Sandbox(bundle, { clock, logger, signal, offset });
  let uncommitted = 0;
  let wake = () => {};
  const onCommit = () => {
    sandbox.notify("committed");
    if (--uncommitted === 0) wake();
  };
  try {
    await sandbox.load();
    await sandbox.call("startSource", config, identityOf(context));
    for (let batch; (batch = await sandbox.call("nextBatch")) !== null;) {
      const records = batch.records.map(restoreRecord);
      if (batch.hasOnCommit) uncommitted++;
      yield { records, offsets: batch.offsets, onCommit: batch.hasOnCommit ? onCommit : undefined };
    }
    // The last batches of a source that has ended still need its thread for `onCommit`.
    if (uncommitted > 0 && !signal.aborted) {
      await new Promise<void>((resolve) => {
        wake = () => resolve();
        signal.addEventListener("abort", wake);
      });
    }
    if (!signal.aborted) await sandbox.call("flush");
  } catch (error) {
    // A source usually stops by throwing the abort reason from a request or a timer.
    if (!signal.aborted) throw error;
  } finally {
    signal.removeEventListener("abort", wake);
    await sandbox.close();
  }
}

async function openSink(
  bundle: Bundle,
  config: RawConfig,
  context: SinkTaskContext,
): Promise<SinkTask> {
  const { clock, logger, signal } = context;
  let current: readonly SinkRecord[] = [];
  const sandbox = new Sandbox(bundle, {
    clock,
    logger,
    signal,
    reject: (index, error) => context.reject(current[index], decodeError(error)),
  });
  try {
    await sandbox.load();
    await sandbox.call("startSink", config, identityOf(context));
  } catch (error) {
    sandbox.terminate();
    throw error;
  }
  return {
    put: (records) => sandbox.call("put", current = records).finally(() => current = []),
    flush: () => sandbox.call("flush").then(() => []),
    close: () => sandbox.close(),
  };
}

/** The thread starts with the first record, because validation also creates transformations. */
class SandboxedTransformation implements Transformation {
  private sandbox: Sandbox | null = null;
  private started: Promise<Sandbox> | null = null;

  constructor(
    private readonly bundle: Bundle,
    private readonly config: RawConfig,
    private readonly context: PluginContext,
  ) {}

  private async start(): Promise<Sandbox> {
    const { clock, logger } = this.context;
    const sandbox = this.sandbox = new Sandbox(this.bundle, { clock, logger });
    try {
      await sandbox.load();
      await sandbox.call("startTransform", this.config);
      return sandbox;
    } catch (error) {
      sandbox.terminate();
      this.started = null;
      throw error;
    }
  }

  async applyAll(records: readonly ConnectRecord[]): Promise<(ConnectRecord | Error | null)[]> {
    const sandbox = await (this.started ??= this.start());
    return (await sandbox.call("transform", records)).map((result, index) => {
      if (result === null) return null;
      if ("kind" in result) return decodeError(result);
      return restoreRecord({ ...result, origin: records[index].origin });
    });
  }

  async apply(record: ConnectRecord): Promise<ConnectRecord | null> {
    const [result] = await this.applyAll([record]);
    if (result instanceof Error) throw result;
    return result;
  }

  close(): Promise<void> {
    this.sandbox?.terminate();
    return Promise.resolve();
  }
}

/** Runs the bundle once to read its config keys. Rejects with `FatalError` if it is broken. */
export async function loadSandboxedPlugin(plugin: InstalledPlugin): Promise<Plugin> {
  const code = await Deno.readTextFile(plugin.bundlePath).catch((error: Error) => {
    throw new FatalError(`failed to read the plugin ${plugin.bundlePath}: ${error.message}`);
  });
  const bundle = { plugin, code };
  const host = { clock: systemClock, logger: silentLog };
  const { keys, tasksMax, hasValidate } = await inSandbox(
    bundle,
    host,
    (sandbox) => sandbox.load(),
  );
  const definitions = toConfigDef(keys);
  const validate = (config: RawConfig, context: PluginContext) =>
    inSandbox(bundle, context, async (sandbox) => {
      await sandbox.load();
      return await sandbox.call("validate", config);
    });
  const connector = { config: definitions, validate: hasValidate ? validate : undefined };
  switch (plugin.type) {
    case "source":
      return { ...connector, type: "source", tasksMax, read: readSource.bind(null, bundle) };
    case "sink":
      return { ...connector, type: "sink", open: openSink.bind(null, bundle) };
    case "transform":
      return {
        type: "transformation",
        config: definitions,
        create(config, context) {
          parseConfig(definitions, config);
          return new SandboxedTransformation(bundle, config, context);
        },
      };
  }
}
