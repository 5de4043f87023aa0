/** What the DSL knows about the records of a stream. */
import type { Codec } from "../api.d.ts";
import { chain, dropNullKeys, writeTo } from "../operators/stateless.ts";
import { requireValueCodec, type ValueCodec } from "./codec_tracking.ts";
import type { Graph, Port, RepartitionNode } from "./graph.ts";

export interface Flow {
  readonly graph: Graph;
  readonly port: Port;
  readonly key: Codec<unknown>;
  readonly value: ValueCodec;
  /** The key changes after which the records may be in the wrong partition. A merged stream can have several. */
  readonly keyChanges: readonly RepartitionNode[];
}

export interface KeyChange {
  readonly operator: string;
  readonly givenName: string;
  readonly topic: string;
  readonly codecFix: string;
}

/** Marks the place at which `flow` is repartitioned if that turns out to be necessary. */
export function afterKeyChange(flow: Flow, { operator, ...change }: KeyChange): Flow {
  const node: RepartitionNode = {
    kind: "repartition",
    name: `repartition after ${operator}`,
    inputs: [flow.port],
    key: flow.key,
    value: flow.value,
    ...change,
    write: (sink, keepsNullKeys) =>
      keepsNullKeys ? writeTo(sink) : chain(dropNullKeys, writeTo(sink)),
  };
  return { ...flow, port: flow.graph.add(node), keyChanges: [node] };
}

/** Ensures that equal keys reach `operator` in the same partition, and returns its input. */
export function partitioned(operator: string, flow: Flow): Port {
  for (const node of flow.keyChanges) {
    const subject = `The ${node.name}, which ${operator} requires,`;
    const value = requireValueCodec(subject, node.value, node.codecFix);
    node.use = { topic: node.topic, key: node.key, value };
  }
  return flow.port;
}

/** Returns the codec with which `operator` stores the values of `flow`. */
export function storedCodec(operator: string, flow: Flow): Codec<unknown> {
  return requireValueCodec(operator, flow.value, "call withCodec(codec) on that stream");
}
