/** Declares the stores and the operators of the processor API. */
import { requireKnownOptions } from "../../runtime/options.ts";
import type { Codec, Store } from "../api.d.ts";
import { describe } from "../../codecs/describe.ts";
import { TopologyError } from "../model/errors.ts";
import type { StorePlan } from "../model/plan.ts";
import { createProcessor, type ProcessorSpec } from "../processing/processor_api.ts";
import { synchronous } from "./callbacks.ts";
import { checkedCodec, codecOr } from "./codec_tracking.ts";
import { afterKeyChange, type Flow, partitioned } from "./flow.ts";
import type { Graph } from "./graph.ts";

export interface ProcessOptions {
  readonly stores?: readonly unknown[];
  readonly codec?: unknown;
}

export function addProcessorStore<K, V>(
  graph: Graph,
  name: string,
  key: Codec<K>,
  value: Codec<V>,
): Store<K, V> {
  const operator = graph.named("store", name);
  const plan = graph.addStore(operator, {
    name,
    key: checkedCodec(operator, "key", key),
    value: checkedCodec(operator, "value", value),
    contents: "processor store",
    hasOwnKeys: true,
  });
  const store = Object.freeze({ storeName: name, key, value });
  graph.processorStores.set(store, plan);
  return store;
}

export function addProcessor(
  flow: Flow,
  name: string,
  options: ProcessOptions,
  setup: unknown,
): Flow {
  const { graph } = flow;
  const operator = graph.named("process", name);
  requireKnownOptions(operator, options, ["stores", "codec"]);
  const stores = attachedStores(graph, operator, options.stores ?? []);
  const value = codecOr(operator, options.codec, { lostAt: operator });
  // `createProcessor` validates the function that `setup` returns.
  const start = synchronous(operator, "setup function", setup) as ProcessorSpec["setup"];
  const input = stores.length > 0 ? partitioned(operator, flow) : flow.port;
  const topic = graph.topics.reserve(operator, name, "repartition");
  const port = graph.add({
    kind: "operator",
    name: operator,
    inputs: [input],
    writes: stores,
    create: (context, outputs) => createProcessor({ stores, setup: start }, context, outputs),
  });
  const codecFix = "pass it in the codec option of process()";
  return afterKeyChange({ ...flow, port, value }, { operator, givenName: name, topic, codecFix });
}

function attachedStores(graph: Graph, operator: string, stores: readonly unknown[]): StorePlan[] {
  if (!Array.isArray(stores)) {
    throw new TypeError(`The stores option of ${operator} is ${describe(stores)}: pass an array`);
  }
  return Array.from(new Set(stores), (store) => {
    const plan = graph.processorStores.get(store);
    if (plan !== undefined) return plan;
    throw new TopologyError(
      `Entry ${stores.indexOf(store)} in the stores of ${operator} is not a store of this ` +
        "topology: pass the result of its store() method. To read a table, join it",
    );
  });
}
