/** Finds import cycles that span directories. Files in one directory may import each other freely. */
import { posix } from "node:path";
import type { ImportGraph } from "./import_graph.ts";

export interface Cycle {
  /** The shortest cycle that crosses a directory boundary. It starts and ends with the same file. */
  readonly path: readonly string[];
  /** The number of files that all import each other, directly or indirectly. */
  readonly fileCount: number;
}

/** Returns one cycle for each group of mutually dependent files that is not confined to one directory. */
export function findCrossDirectoryCycles(graph: ImportGraph): Cycle[] {
  return stronglyConnectedComponents(graph).flatMap((component) => {
    const path = shortestCrossDirectoryCycle(graph, component);
    return path === null ? [] : [{ path, fileCount: component.size }];
  });
}

/** Tarjan's algorithm. The recursion is as deep as the longest import chain. */
function stronglyConnectedComponents(graph: ImportGraph): Set<string>[] {
  const components: Set<string>[] = [];
  const indexes = new Map<string, number>();
  const assigned = new Set<string>();
  const stack: string[] = [];

  /** Returns the lowest index on the stack that is reachable from `file`. */
  function visit(file: string): number {
    const index = indexes.size;
    indexes.set(file, index);
    const position = stack.push(file) - 1;
    let lowest = index;
    for (const target of graph.get(file)!) {
      if (!assigned.has(target)) lowest = Math.min(lowest, indexes.get(target) ?? visit(target));
    }
    if (lowest === index) {
      const component = new Set(stack.splice(position));
      for (const member of component) assigned.add(member);
      components.push(component);
    }
    return lowest;
  }

  for (const file of graph.keys()) if (!indexes.has(file)) visit(file);
  return components;
}

/** Closes each import that leaves a directory with the shortest path back. Returns null if there is no such import. */
function shortestCrossDirectoryCycle(
  graph: ImportGraph,
  component: ReadonlySet<string>,
): string[] | null {
  let shortest: string[] | null = null;
  for (const file of component) {
    for (const target of graph.get(file)!) {
      if (!component.has(target) || posix.dirname(target) === posix.dirname(file)) continue;
      const cycle = [file, ...shortestPath(graph, target, file)];
      if (shortest === null || cycle.length < shortest.length) shortest = cycle;
    }
  }
  return shortest;
}

/** Breadth-first search. `end` must be reachable from `start`. */
function shortestPath(graph: ImportGraph, start: string, end: string): string[] {
  // A Map's iterator also visits the entries that are added during the loop, so the Map is the queue.
  const paths = new Map([[start, [start]]]);
  for (const [file, path] of paths) {
    if (file === end) return path;
    for (const target of graph.get(file)!) {
      if (!paths.has(target)) paths.set(target, [...path, target]);
    }
  }
  throw new Error(`${end} is not reachable from ${start}`);
}
