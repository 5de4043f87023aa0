/** Runs a task on hand-built operators, with a host that a test controls. */
import { ManualClock } from "../../../../lib/testing/manual_clock.ts";
import type { DroppedRecord, ProcessorContext, StreamRecord } from "../../api.d.ts";
import { codec } from "../../../codecs/codecs.ts";
import { type AsyncNode, type Codecs, type Edge, message } from "../../model/plan.ts";
import type { NodePlan, SourcePlan, StorePlan, SyncNode } from "../../model/plan.ts";
import type { TaskState } from "../../model/stores.ts";
import type { OutputRecord, Task, TaskHost } from "../../model/task.ts";
import { memoryTaskState } from "../../state/memory_storage.ts";
import { isAsync, nodesOf } from "../graph.ts";
import { createProcessor, type ProcessorSpec } from "../processor_api.ts";
import { decodeNullable, encodeNullable } from "../records.ts";
import { createTask } from "../task.ts";

export const STRINGS = { key: codec.string, value: codec.string } as Codecs;
export const PARTITION = 3;
export const START_MS = 1_000_000;

function edgesTo(nodes: readonly NodePlan[]): Edge[] {
  return nodes.map((node) => ({ node, input: 0 }));
}

export function source(
  topic: string,
  next: readonly NodePlan[],
  overrides: Partial<SourcePlan> = {},
): SourcePlan {
  const defaults = { kind: "stream", time: undefined } as const;
  return { ...STRINGS, ...defaults, topic, edges: edgesTo(next), ...overrides };
}

export function store(name: string): StorePlan & { readonly storeName: string } {
  return { ...STRINGS, name, storeName: name, kind: "keyValue", topic: `${name}-changelog` };
}

export function sink(topic: string): SyncNode {
  const use = { ...STRINGS, topic };
  return {
    name: `sink "${topic}"`,
    stores: [],
    outputs: [],
    create: (context) => ({ inputs: [(input) => context.emit(use, input)] }),
  };
}

export function map(name: string, mapper: (value: string) => unknown, next: NodePlan[]): SyncNode {
  return {
    name,
    stores: [],
    outputs: [edgesTo(next)],
    create: (_context, [output]) => ({
      inputs: [
        ({ key, value, timestamp, headers }) =>
          output(message(key, mapper(value as string), timestamp, headers)),
      ],
    }),
  };
}

export function mapAsync(
  name: string,
  mapper: (value: string, signal: AbortSignal) => PromiseLike<unknown>,
  next: NodePlan[],
  concurrency = 4,
): AsyncNode {
  return {
    name,
    concurrency,
    timeoutMs: 30_000,
    outputs: [edgesTo(next)],
    map: ({ value }, signal) => mapper(value as string, signal),
  };
}

export type Setup = (
  context: ProcessorContext<string, string>,
) => (record: StreamRecord<string, string>) => void;

export function processor(
  name: string,
  stores: StorePlan[],
  setup: Setup,
  next: NodePlan[],
): SyncNode {
  const spec = { stores, setup } as ProcessorSpec;
  return {
    name,
    stores,
    outputs: [edgesTo(next)],
    create: (context, outputs) => createProcessor(spec, context, outputs),
  };
}

export function textOf(bytes: Uint8Array | null): string | null {
  return decodeNullable(codec.string, bytes);
}

/** Resolves once the promise callbacks that are ready have run. */
export async function microtasks(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

export class Harness {
  readonly clock = new ManualClock(START_MS);
  readonly output: OutputRecord[] = [];
  readonly dropped: DroppedRecord[] = [];
  readonly slow: [operator: string, elapsedMs: number][] = [];
  readonly lagging = new Set<string>();
  readonly state: TaskState;
  readonly task: Task;
  wakes = 0;
  private readonly offsets = new Map<string, number>();

  constructor(sources: readonly SourcePlan[], overrides: Partial<TaskHost> = {}) {
    const stores = nodesOf(sources).flatMap((node) => isAsync(node) ? [] : node.stores);
    this.state = memoryTaskState([...new Set(stores)]);
    this.task = createTask({
      partition: PARTITION,
      sources,
      streamTime: -1,
      state: this.state,
      clock: this.clock,
      deadLetters: undefined,
      futureMsMax: Infinity,
      codecs: (use) => use,
      global: ({ name }) => this.state.keyValue(name),
      emit: (record) => this.output.push(record),
      hasLag: (topic) => this.lagging.has(topic),
      isFull: () => false,
      onDropped: (record) => this.dropped.push(record),
      onSlow: (operator, elapsedMs) => this.slow.push([operator, elapsedMs]),
      wake: () => this.wakes++,
      ...overrides,
    });
  }

  get values(): (string | null)[] {
    return this.output.map(({ value }) => textOf(value));
  }

  /** Enqueues records with the key "k". */
  add(topic: string, ...records: [value: string | Uint8Array | null, timestamp: number][]): void {
    const first = this.offsets.get(topic) ?? 0;
    this.offsets.set(topic, first + records.length);
    this.task.enqueue(
      topic,
      records.map(([value, timestamp], index) => ({
        offset: first + index,
        timestamp,
        key: codec.string.encode("k"),
        value: value instanceof Uint8Array ? value : encodeNullable(codec.string, value),
        headers: [],
      })),
    );
  }

  /** Enqueues records whose values and timestamps are 0, 1, 2 and so on. */
  addNumbers(topic: string, count: number): void {
    for (let i = 0; i < count; i++) this.add(topic, [`${i}`, i]);
  }

  process(): number {
    return this.task.process(Infinity);
  }
}

/** A mapper whose calls the test completes. */
export class ManualCalls {
  readonly pending: {
    readonly value: string;
    readonly signal: AbortSignal;
    readonly resolve: (result: string) => void;
    readonly reject: (error: unknown) => void;
  }[] = [];

  readonly mapper = (value: string, signal: AbortSignal): Promise<string> =>
    new Promise((resolve, reject) => this.pending.push({ value, signal, resolve, reject }));

  /** The call returns its argument. */
  complete(index: number): Promise<void> {
    const [{ value, resolve }] = this.pending.splice(index, 1);
    resolve(value);
    return microtasks();
  }
}
