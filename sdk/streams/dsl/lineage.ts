/** Which source topics the records of each node come from, without passing through another topic. */
import type { StorePlan } from "../model/plan.ts";
import type { GraphNode } from "./graph.ts";

export function storesOf(node: GraphNode): StorePlan[] {
  return node.kind === "operator" ? [...node.writes ?? [], ...node.reads ?? []] : [];
}

/** Returns the topic from which a node's output is read, if it is read from one. */
export function topicOf(node: GraphNode): string | undefined {
  if (node.kind === "source") return node.source.topic;
  return node.kind === "repartition" ? node.use?.topic : undefined;
}

function sortedUnion(lists: readonly (readonly string[])[]): string[] {
  return [...new Set(lists.flat())].sort();
}

/** All lists of topics are sorted. */
export class Lineage {
  readonly #ofNodes = new Map<GraphNode, readonly string[]>();
  readonly #ofStores = new Map<StorePlan, readonly string[]>();
  /** The topics of a sub-topology share one list. */
  readonly #connected = new Map<string, readonly string[]>();

  constructor(nodes: readonly GraphNode[]) {
    for (const node of nodes) {
      const topics = sortedUnion(node.inputs.map((input) => this.#ofOutput(input.node)));
      this.#ofNodes.set(node, topics);
      for (const store of node.kind === "operator" ? node.writes ?? [] : []) {
        this.#ofStores.set(store, sortedUnion([this.ofStore(store), topics]));
      }
    }
    for (const node of nodes) {
      const topics = sortedUnion(this.meetingAt(node).map((topic) => this.#connectedTo(topic)));
      for (const topic of topics) this.#connected.set(topic, topics);
    }
  }

  ofInputs(node: GraphNode): readonly string[] {
    return this.#ofNodes.get(node) ?? [];
  }

  /** The topics of all operators that write the store. */
  ofStore(store: StorePlan): readonly string[] {
    return this.#ofStores.get(store) ?? [];
  }

  /** The topics of a node's inputs and stores. */
  meetingAt(node: GraphNode): readonly string[] {
    return sortedUnion([
      this.ofInputs(node),
      ...storesOf(node).map((store) => this.ofStore(store)),
    ]);
  }

  subtopologyOf(topic: string): string {
    return this.#connectedTo(topic)[0];
  }

  #connectedTo(topic: string): readonly string[] {
    return this.#connected.get(topic) ?? [topic];
  }

  #ofOutput(node: GraphNode): readonly string[] {
    const topic = topicOf(node);
    return topic === undefined ? this.ofInputs(node) : [topic];
  }
}
