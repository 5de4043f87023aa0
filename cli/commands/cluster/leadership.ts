/** Which replica of each partition is to lead, so that nodes lead as many as the others. Pure planning. */
import type { PlacedPartition } from "./placement.ts";

/** A partition goes from the node that it is at, its leader, to another of its replicas. */
interface Step {
  readonly index: number;
  readonly to: number;
}

/**
 * Puts other replicas first where that evens out how many partitions each of `nodeIds` leads; other nodes
 * keep what they have. With `mayChange`, only partitions for which it is true are touched. Returns all
 * partitions, in their order.
 */
export function evenLeaders(
  partitions: readonly PlacedPartition[],
  nodeIds: readonly number[],
  mayChange: (partition: PlacedPartition) => boolean = () => true,
): PlacedPartition[] {
  const result = [...partitions];
  const led = new Map(nodeIds.map((id) => [id, new Set<number>()]));
  const counts = new Map(nodeIds.map((id) => [id, 0]));
  result.forEach((partition, index) => {
    const [leader] = partition.replicas;
    if (!counts.has(leader)) return;
    counts.set(leader, counts.get(leader)! + 1);
    if (mayChange(partition)) led.get(leader)!.add(index);
  });
  const apply = ({ index, to }: Step) => {
    const partition = result[index];
    const [from, ...rest] = partition.replicas;
    led.get(from)!.delete(index);
    led.get(to)!.add(index);
    // The two change places: the others stay as they are.
    const others = rest.map((id) => id === to ? from : id);
    result[index] = { ...partition, replicas: [to, ...others] };
  };
  for (;;) {
    const full = [...nodeIds].sort((a, b) => counts.get(b)! - counts.get(a)!);
    const found = full
      .values()
      .map((from) => ({ from, path: pathToLess(from, result, led, counts) }))
      .find(({ path }) => path !== null);
    if (found === undefined) return result;
    const { from, path } = found;
    path!.forEach(apply);
    counts.set(from, counts.get(from)! - 1);
    const to = path!.at(-1)!.to;
    counts.set(to, counts.get(to)! + 1);
  }
}

/**
 * The shortest way to hand a partition on, over others where need be, to a node that leads at least two
 * less; null where there is none. Without such ways no other choice of leaders is more even.
 */
function pathToLess(
  from: number,
  partitions: readonly PlacedPartition[],
  led: ReadonlyMap<number, ReadonlySet<number>>,
  counts: ReadonlyMap<number, number>,
): Step[] | null {
  const paths = new Map<number, Step[]>([[from, []]]);
  const wanted = counts.get(from)! - 2;
  for (const [node, path] of paths) { // It grows while it is gone through.
    for (const index of led.get(node)!) {
      for (const to of partitions[index].replicas) {
        if (paths.has(to) || !counts.has(to)) continue;
        const longer = [...path, { index, to }];
        if (counts.get(to)! <= wanted) return longer;
        paths.set(to, longer);
      }
    }
  }
  return null;
}
