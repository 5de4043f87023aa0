/** Static analysis of the operators of a task. */
import type { AsyncNode, NodePlan, SourcePlan } from "../model/plan.ts";

export function isAsync(node: NodePlan): node is AsyncNode {
  return "map" in node;
}

export function childrenOf(node: NodePlan): NodePlan[] {
  return node.outputs.flat().map((edge) => edge.node);
}

/** Returns the operators that the sources feed, upstream first, and otherwise in the order of declaration. */
export function nodesOf(sources: readonly SourcePlan[]): NodePlan[] {
  const roots = sources.flatMap((source) => source.edges.map((edge) => edge.node));
  const nodes = [...reachable(roots, childrenOf)].sort((a, b) => (a.order ?? 0) - (b.order ?? 0));
  const parents = Map.groupBy(
    nodes.flatMap((parent) => childrenOf(parent).map((child) => ({ parent, child }))),
    ({ child }) => child,
  );
  return upstreamFirst(nodes, (node) => parents.get(node)?.map(({ parent }) => parent) ?? []);
}

/** A stable topological sort. It breaks a cycle at an arbitrary edge. */
export function upstreamFirst<T>(items: readonly T[], parentsOf: (item: T) => readonly T[]): T[] {
  const visited = new Set<T>();
  const sorted: T[] = [];
  const visit = (item: T): void => {
    if (visited.has(item)) return;
    visited.add(item);
    parentsOf(item).forEach(visit);
    sorted.push(item);
  };
  items.forEach(visit);
  return sorted;
}

export function reachable<T>(starts: readonly T[], next: (item: T) => readonly T[]): Set<T> {
  const found = new Set(starts);
  // The iteration also visits the items that it adds.
  for (const item of found) next(item).forEach((other) => found.add(other));
  return found;
}

/** An operator may run ahead of those in later stages, because it shares no state with them. */
export interface Stages {
  readonly count: number;
  /** The stage in which a synchronous operator runs, or in which `mapAsync` starts its calls. */
  readonly of: ReadonlyMap<NodePlan, number>;
  /** The `mapAsync` operators whose results affect the state upstream of them. They do not start a new stage. */
  readonly serial: ReadonlySet<NodePlan>;
}

/** Gives each operator the earliest stage that keeps operators with a common store together. */
export function assignStages(nodes: readonly NodePlan[]): Stages {
  const stateful = nodes.filter((node) => !isAsync(node) && node.stores.length > 0);
  const followers = new Map(nodes.map((node) => [
    node,
    [...childrenOf(node), ...stateful.filter((other) => shareStore(node, other))],
  ]));
  const next = (node: NodePlan) => followers.get(node)!;
  const serial = new Set<NodePlan>(
    nodes.filter((node) => isAsync(node) && reachable(next(node), next).has(node)),
  );
  const stages = new Map(nodes.map((node) => [node, 0]));
  let last = 0;
  // No cycle contains an operator that starts a stage, so this ends within one round for each operator.
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const node of nodes) {
      const stage = stages.get(node)! + (isAsync(node) && !serial.has(node) ? 1 : 0);
      for (const other of next(node).filter((other) => stages.get(other)! < stage)) {
        stages.set(other, stage);
        hasChanged = true;
      }
      last = Math.max(last, stage);
    }
  }
  return { count: last + 1, of: stages, serial };
}

function shareStore(a: NodePlan, b: NodePlan): boolean {
  return a !== b && !isAsync(a) && a.stores.some(({ name }) => usesStore(b, name));
}

function usesStore(node: NodePlan, name: string): boolean {
  return !isAsync(node) && node.stores.some((store) => store.name === name);
}

export function isUsedDownstream(node: NodePlan, store: string): boolean {
  return [...reachable(childrenOf(node), childrenOf)].some((other) => usesStore(other, store));
}
