/** Chooses preferred leaders so that leadership is balanced across brokers. Performs no I/O. */
import type { PlacedPartition } from "./placement.ts";

/** Transfers the leadership of a partition to another of its replicas. */
interface LeaderTransfer {
  readonly index: number;
  readonly to: number;
}

/**
 * Reorders replicas to balance the number of partitions that each of `nodeIds` leads. Other brokers
 * keep their leaderships, as do partitions for which `mayChange` is false. Returns all partitions
 * in their original order.
 */
export function balanceLeaders(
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
  const apply = ({ index, to }: LeaderTransfer) => {
    const partition = result[index];
    const [from, ...rest] = partition.replicas;
    led.get(from)!.delete(index);
    led.get(to)!.add(index);
    // Swap the old and new leader, and leave the other replicas in position.
    const others = rest.map((id) => id === to ? from : id);
    result[index] = { ...partition, replicas: [to, ...others] };
  };
  for (;;) {
    const byLeaderCount = [...nodeIds].sort((a, b) => counts.get(b)! - counts.get(a)!);
    const found = byLeaderCount
      .values()
      .map((from) => ({ from, path: findTransferPath(from, result, led, counts) }))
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
 * Finds the shortest chain of leadership transfers from `from` to a broker that leads at least two
 * fewer partitions, or returns null. If no broker has such a chain, the balance is optimal.
 */
function findTransferPath(
  from: number,
  partitions: readonly PlacedPartition[],
  led: ReadonlyMap<number, ReadonlySet<number>>,
  counts: ReadonlyMap<number, number>,
): LeaderTransfer[] | null {
  const paths = new Map<number, LeaderTransfer[]>([[from, []]]);
  const targetCountMax = counts.get(from)! - 2;
  for (const [node, path] of paths) { // Breadth-first search: the map grows during iteration.
    for (const index of led.get(node)!) {
      for (const to of partitions[index].replicas) {
        if (paths.has(to) || !counts.has(to)) continue;
        const longer = [...path, { index, to }];
        if (counts.get(to)! <= targetCountMax) return longer;
        paths.set(to, longer);
      }
    }
  }
  return null;
}
