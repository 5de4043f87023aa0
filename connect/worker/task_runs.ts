/** The tasks that run in a worker process. */
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { CONNECT_OFFSETS_TOPIC, connectTransactionalId } from "../../config/internal_topics.ts";
import type { Channel } from "../../lib/ipc/channel.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import { ConfigError } from "../data/errors.ts";
import { type Catalog, kindOf, PluginNotFoundError, type PluginOf } from "../plugins/catalog.ts";
import type { JobEnvironment } from "../plugins/job_environment.ts";
import { openCatalog } from "../plugins/open_catalog.ts";
import type { TaskProgress } from "../plugins/plugin.ts";
import {
  canonicalJson,
  ledgerRecord,
  offsetRecord,
  outputRecord,
} from "../store/offset_records.ts";
import { newCounters } from "../tasks/counters.ts";
import { classifyFailure } from "../tasks/failure.ts";
import type {
  OffsetStoreRecord,
  RunningTask,
  SourceOffsetStore,
  TaskOptions,
} from "../tasks/task.ts";
import type { NodeConnections } from "./node_connections.ts";
import type { NodeCalls, TaskOutcome, TaskSample, TaskSpec } from "./protocol.ts";

const CLASS_KEY = "connector.class";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** An offset may grow to this length, or to the next power of two, without a capacity check. */
const UNCHECKED_LENGTH_MAX = 512;
const sizeClassOf = ({ key, value }: TextRecord): number =>
  value ? Math.ceil(Math.log2(Math.max(UNCHECKED_LENGTH_MAX, key.length + value.length))) : 0;

interface Run {
  /** Null while its modules are loading. */
  task: RunningTask | null;
  isPaused: boolean;
  isStopped: boolean;
  progress: TaskProgress;
}

function sampleOf({ task, progress }: Run): TaskSample {
  return { counters: task?.counters ?? newCounters(), progress };
}

function encodeRecord({ key, value }: TextRecord): OffsetStoreRecord {
  const bytes = value === null ? null : encoder.encode(value);
  return { key: encoder.encode(key), value: bytes, partition: 0 };
}

function withFields(logger: LogOutput, context: LogFields): LogOutput {
  const at = (level: keyof LogOutput) => (message: string, fields?: LogFields) =>
    logger[level](message, { ...fields, ...context });
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

/** This node may lack a plugin that the validating node had. */
async function loadConnector(catalog: Catalog, spec: TaskSpec): Promise<PluginOf<"connector">> {
  const name = spec.config[CLASS_KEY].trim();
  try {
    const entry = catalog.require("connector", name);
    if (entry.type === spec.type) return await entry.load();
  } catch (error) {
    throw error instanceof PluginNotFoundError ? new ConfigError(CLASS_KEY, error.message) : error;
  }
  throw new ConfigError(CLASS_KEY, `${name} is not a ${spec.type} connector on this node`);
}

export class TaskRuns {
  private readonly runs = new Map<number, Run>();

  constructor(
    private readonly channel: Channel<NodeCalls>,
    private readonly connections: NodeConnections,
    private readonly environment: JobEnvironment,
  ) {}

  /** Resolves when the task has ended. */
  async run(id: number, spec: TaskSpec): Promise<TaskOutcome> {
    const run: Run = { task: null, isPaused: spec.isPaused, isStopped: false, progress: {} };
    this.runs.set(id, run);
    try {
      const start = await this.load(id, spec, run);
      if (!run.isStopped) run.task = start();
      return { failure: await run.task?.ended ?? null, sample: sampleOf(run) };
    } catch (error) {
      return { failure: classifyFailure(error), sample: sampleOf(run) };
    } finally {
      this.runs.delete(id);
    }
  }

  private async load(id: number, spec: TaskSpec, run: Run): Promise<() => RunningTask> {
    const { context: { fileDirectories }, pluginDirectories } = this.environment;
    const catalog = await openCatalog({ fileDirectories, pluginDirectories });
    const options = () => this.optionsOf(id, spec, run, catalog);
    const connector = await loadConnector(catalog, spec);
    if (connector.type === "sink") {
      const { startSinkTask } = await import("../tasks/sink_task.ts");
      return () => startSinkTask(connector, options());
    }
    const { startSourceTask } = await import("../tasks/source_task.ts");
    return () =>
      startSourceTask(connector, {
        ...options(),
        transactionalId: connectTransactionalId(spec.connectorName, spec.taskId),
        offsets: this.offsetStore(id, spec),
        snapshots: spec.snapshots,
        confirmOwnership: () => this.channel.call("confirmOwnership", id),
      });
  }

  private optionsOf(id: number, spec: TaskSpec, run: Run, catalog: Catalog): TaskOptions {
    const { channel, environment: { context } } = this;
    const { connectorName, taskId, taskCount, config, secrets, type, restore } = spec;
    // These are the client IDs of Kafka Connect, for which quotas may exist.
    const role = type === "source" ? "producer" : "consumer";
    return {
      ...{ connectorName, taskId, taskCount, config, secrets, restore, isPaused: run.isPaused },
      problems: spec.problems,
      dismissed: spec.dismissed,
      client: this.connections.clientOptions(`connector-${role}-${connectorName}-${taskId}`),
      isMasked: (topic) => channel.call("isMasked", topic),
      findPlugin(name, type) {
        const entry = catalog.find(kindOf({ type }), name);
        return entry?.type === type ? entry : null;
      },
      context: { ...context, logger: withFields(context.logger, { task: taskId }) },
      listener: {
        onState: (state) => channel.notify("taskState", id, state),
        onTopic: (topic) => channel.notify("taskTopic", id, topic),
        onProblems: (problems) => channel.notify("taskProblems", id, problems),
        onProgress: (progress) => run.progress = progress,
      },
    };
  }

  private offsetStore(id: number, { connectorName, taskId }: TaskSpec): SourceOffsetStore {
    const sizeClasses = new Map<string, number>();
    const track = (each: TextRecord): unknown =>
      each.value ? sizeClasses.set(each.key, sizeClassOf(each)) : sizeClasses.delete(each.key);
    return {
      topic: CONNECT_OFFSETS_TOPIC,
      encode: (offset) => encodeRecord(offsetRecord(connectorName, offset)),
      // A source that only advances must neither wait for the node, nor fail because the store is full.
      admit: async (encoded) => {
        const records = encoded
          .map(({ key, value }) => ({
            key: decoder.decode(key),
            value: value && decoder.decode(value),
          }));
        const grows = records.some((each) => sizeClassOf(each) > (sizeClasses.get(each.key) ?? 0));
        if (grows) await this.channel.call("checkOffsetCapacity", id, records);
        records.forEach(track);
      },
      ledger: {
        read: () => this.channel.call("readLedger", id),
        encode: (ledger) => encodeRecord(ledgerRecord(connectorName, ledger)),
      },
      encodeOutputs: (ends) =>
        Array.from(
          ends,
          ([name, end]) => encodeRecord(outputRecord(connectorName, taskId, name, end)),
        ),
      read: async () => {
        const stored = await this.channel.call("readOffsets", id);
        for (const each of stored) track(offsetRecord(connectorName, each));
        const offsets = new Map(stored.map((each) => [canonicalJson(each.partition), each.offset]));
        return (partition) => offsets.get(canonicalJson(partition)) ?? null;
      },
    };
  }

  setPaused(id: number, isPaused: boolean): void {
    const run = this.runs.get(id);
    if (run === undefined) return;
    run.isPaused = isPaused;
    if (isPaused) run.task?.pause();
    else run.task?.resume();
  }

  resetTopics(id: number): void {
    this.runs.get(id)?.task?.resetTopics();
  }

  stop(id: number): void {
    const run = this.runs.get(id);
    if (run === undefined) return;
    run.isStopped = true;
    void run.task?.stop();
  }

  samples(): Map<number, TaskSample> {
    return new Map(Array.from(this.runs, ([id, run]) => [id, sampleOf(run)]));
  }
}
