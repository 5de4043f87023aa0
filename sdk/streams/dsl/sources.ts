/** Declares the topics that a topology reads. Each topic has one consumer position, and so is read in one way. */
import { requireKnownOptions } from "../../runtime/options.ts";
import { describe } from "../../codecs/describe.ts";
import { TopologyError } from "../model/errors.ts";
import type { CodecUse, StorePlan } from "../model/plan.ts";
import { chain, dropNullKeys, dropTombstones } from "../operators/stateless.ts";
import { materialize } from "../operators/tables.ts";
import { synchronous } from "./callbacks.ts";
import { checkedTopic } from "./codec_tracking.ts";
import type { TombstoneSource } from "./deletions.ts";
import type { Graph, Port } from "./graph.ts";
import { StreamBuilder } from "./stream.ts";
import { type StoredTableBuilder, storeUpdates } from "./table.ts";

type Method = "stream" | "table" | "globalTable";

interface Reader extends TombstoneSource {
  readonly method: Method;
  readonly use: CodecUse;
  readonly time: unknown;
  /** All streams of a topic share this, so that a tombstone is counted once. */
  withoutTombstones?: Port;
}

/** Implements `GlobalTable`. */
export class GlobalTableHandle {
  readonly isGlobal = true;
  readonly storeName: string;

  constructor(readonly graph: Graph, readonly store: StorePlan) {
    this.storeName = store.name;
  }
}

export class Sources {
  readonly #graph: Graph;
  readonly #readers = new Map<string, Reader>();

  constructor(graph: Graph) {
    this.#graph = graph;
  }

  stream(topic: unknown, options: { time?: unknown; tombstones?: unknown }): StreamBuilder {
    const graph = this.#graph;
    const use = checkedTopic("stream", topic);
    const operator = graph.named("stream", use.topic);
    requireKnownOptions("stream()", options, ["time", "tombstones"]);
    const { time, tombstones = false } = options;
    if (typeof tombstones !== "boolean") {
      throw new TypeError(
        `The tombstones option of ${operator} is ${describe(tombstones)}: use true or false`,
      );
    }
    const reader = this.#read("stream", operator, use, time);
    let { port } = reader;
    if (!tombstones) {
      reader.withoutTombstones ??= graph.addSteps(operator, [[port, dropTombstones(reader)]]);
      // Each stream has its own port object, because another one may have opted out of deletions.
      port = { ...reader.withoutTombstones };
      if (options.tombstones === undefined) graph.deletions.start(reader, port);
    }
    return new StreamBuilder({ graph, port, key: use.key, value: use.value, keyChanges: [] });
  }

  table(topic: unknown, options: { time?: unknown; name?: string }): StoredTableBuilder {
    const graph = this.#graph;
    const use = checkedTopic("table", topic);
    requireKnownOptions("table()", options, ["time", "name"]);
    const { time, name = use.topic } = options;
    const operator = graph.named("table", name);
    const { port } = this.#read("table", operator, use, time);
    const { key, value } = use;
    const store = graph.addStore(operator, { name, key, value, contents: "table" });
    const table = storeUpdates(graph, operator, store, [[port, dropNullKeys]]);
    table.flow.origin.isMaterialized = options.name !== undefined;
    return table;
  }

  globalTable(topic: unknown, options: { name?: string }): GlobalTableHandle {
    const graph = this.#graph;
    const use = checkedTopic("globalTable", topic);
    requireKnownOptions("globalTable()", options, ["name"]);
    const { name = use.topic } = options;
    const operator = graph.named("globalTable", name);
    const { port } = this.#read("globalTable", operator, use, undefined);
    const { key, value } = use;
    const store = graph.addStore(operator, { name, key, value, contents: "table", isGlobal: true });
    const step = chain(dropNullKeys, materialize(store, { areSent: false }));
    graph.addSteps(operator, [[port, step]], { writes: [store] });
    return new GlobalTableHandle(graph, store);
  }

  #read(method: Method, operator: string, use: CodecUse, time: unknown): Reader {
    const earlier = this.#readers.get(use.topic);
    if (earlier !== undefined) {
      const conflict = conflictOf(earlier, { method, use, time });
      if (conflict === null) return earlier;
      throw new TopologyError(`Cannot read topic "${use.topic}" with ${method}(): ${conflict}`);
    }
    const extract = time === undefined ? undefined : synchronous(operator, "time function", time);
    this.#graph.topics.use(operator, use.topic);
    const port = this.#graph.add({
      kind: "source",
      name: operator,
      inputs: [],
      source: {
        ...use,
        kind: method === "stream" ? "stream" : "table",
        // The task validates the timestamp.
        time: extract as ((value: unknown, key: unknown) => number) | undefined,
      },
    });
    const reader = { method, use, time, port, isApplied: false };
    this.#readers.set(use.topic, reader);
    return reader;
  }
}

function conflictOf(earlier: Reader, next: Omit<Reader, keyof TombstoneSource>): string | null {
  const prefix = `${earlier.method}() already reads it`;
  const reuse = "Use the result of the first call again";
  if (earlier.method === next.method && next.method !== "stream") return `${prefix}. ${reuse}`;
  if (earlier.method === "globalTable" || next.method === "globalTable") {
    return `${prefix}, and a global table cannot share its topic. Copy the records to a second topic`;
  }
  if (earlier.method !== next.method) {
    return `${prefix}. Read it once, and convert the result with toStream() or toTable()`;
  }
  if (earlier.use.key !== next.use.key || earlier.use.value !== next.use.value) {
    return `${prefix} with other codec objects. ${reuse}, or pass the same topic object`;
  }
  return earlier.time === next.time ? null : `${prefix} with another time function. ${reuse}`;
}
