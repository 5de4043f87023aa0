/**
 * Plans replica placement: the fewest moves that balance replica counts across brokers and spread
 * each partition over as many racks as possible. Performs no I/O.
 */

export interface PlacedPartition {
  readonly topic: string;
  readonly partition: number;
  /** Broker IDs. The first is the preferred leader. */
  readonly replicas: readonly number[];
}

export interface PlacementNode {
  readonly id: number;
  readonly rack: string | null;
}

/** There are too few brokers for a partition's replication factor. */
export class PlacementError extends Error {
  override name = "PlacementError";

  constructor(readonly partition: PlacedPartition) {
    super(`too few brokers for the replication factor of topic ${partition.topic}`);
  }
}

/** A partition whose replica list can be modified during planning. */
interface MutablePartition {
  readonly topic: string;
  readonly partition: number;
  replicas: number[];
}

/** Tracks the replicas of each broker during planning. */
class Placement {
  readonly partitions: readonly MutablePartition[];
  private readonly racks: ReadonlyMap<number, string | null>;
  private readonly partitionsByNode = new Map<number, Set<MutablePartition>>();
  private readonly cursors = new Map<number, SetIterator<MutablePartition>>();
  /** Replica counts by topic and broker. */
  private readonly topicLoads = new Map<string, Map<number, number>>();

  /** Replicas move only between `nodes`. Replicas on `others` stay in place. */
  constructor(
    partitions: readonly PlacedPartition[],
    readonly nodes: readonly PlacementNode[],
    others: readonly PlacementNode[] = [],
  ) {
    this.racks = new Map([...others, ...nodes].map(({ id, rack }) => [id, rack]));
    this.partitions = partitions.map((each) => ({ ...each, replicas: [...each.replicas] }));
    for (const { id } of nodes) this.partitionsByNode.set(id, new Set());
    for (const partition of this.partitions) {
      for (const id of partition.replicas) this.addReplica(partition, id);
    }
  }

  private addReplica(partition: MutablePartition, id: number): void {
    this.partitionsByNode.get(id)?.add(partition);
    this.addTopicLoad(partition, id, 1);
  }

  private addTopicLoad({ topic }: MutablePartition, id: number, by: number): void {
    const loads = this.topicLoads.get(topic) ?? new Map<number, number>();
    this.topicLoads.set(topic, loads.set(id, (loads.get(id) ?? 0) + by));
  }

  load(id: number): number {
    return this.partitionsByNode.get(id)!.size;
  }

  topicLoad({ topic }: MutablePartition, id: number): number {
    return this.topicLoads.get(topic)?.get(id) ?? 0;
  }

  /** Yields each partition of a broker once, starting where the previous scan stopped. */
  *scanPartitions(id: number): Generator<MutablePartition> {
    const assigned = this.partitionsByNode.get(id)!;
    for (let left = assigned.size; left > 0; left--) {
      let partition = this.cursors.get(id)?.next().value;
      if (partition === undefined) {
        const cursor = assigned.values();
        this.cursors.set(id, cursor);
        partition = cursor.next().value!;
      }
      yield partition;
    }
  }

  /** Counts the partition's racks, assuming that the replica on `from` moves to `to`. */
  racksOf({ replicas }: MutablePartition, from?: number, to?: number): number {
    return new Set(replicas.map((id) => this.racks.get(id === from ? to! : id))).size;
  }

  /** Whether a replica can move without reducing the partition's rack count. */
  mayMove(partition: MutablePartition, from: number, to: number): boolean {
    return !partition.replicas.includes(to) &&
      this.racksOf(partition, from, to) >= this.racksOf(partition);
  }

  move(partition: MutablePartition, from: number, to: number): void {
    partition.replicas = partition.replicas.map((id) => id === from ? to : id);
    this.partitionsByNode.get(from)?.delete(partition);
    this.addTopicLoad(partition, from, -1);
    this.addReplica(partition, to);
  }

  /**
   * Picks the best target broker. Prefers a new rack, then the fewest replicas, then the fewest
   * replicas of this topic.
   */
  bestNode(partition: MutablePartition, from: number): number | undefined {
    const rank = (id: number) => [
      -this.racksOf(partition, from, id),
      this.load(id),
      this.topicLoad(partition, id),
      id,
    ];
    return this.nodes
      .filter(({ id }) => id !== from && !partition.replicas.includes(id))
      .map(({ id }) => ({ id, rank: rank(id) }))
      .reduce<{ id: number; rank: number[] } | undefined>(
        (best, each) => best === undefined || isBefore(each.rank, best.rank) ? each : best,
        undefined,
      )?.id;
  }
}

/** Compares lists of numbers lexicographically. */
function isBefore(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at >= 0 && a[at] < b[at];
}

/** Moves replicas that share a rack to unused racks. */
function spreadOverRacks(placement: Placement): void {
  for (const partition of placement.partitions) {
    for (;;) {
      const racks = placement.racksOf(partition);
      const [step] = partition.replicas
        .filter((from) => placement.nodes.some(({ id }) => id === from))
        .map((from) => ({ from, to: placement.bestNode(partition, from) }))
        .filter(({ from, to }) =>
          to !== undefined && placement.racksOf(partition, from, to) > racks
        )
        .sort((a, b) => placement.load(b.from) - placement.load(a.from));
      if (step === undefined) break;
      placement.move(partition, step.from, step.to!);
    }
  }
}

/** Comparing all partitions for each move would take quadratic time. */
const CANDIDATES_MAX = 200;

/** Picks the partition whose move between two brokers most improves the balance of its topic. */
function pickPartitionToMove(
  placement: Placement,
  from: number,
  to: number,
): MutablePartition | undefined {
  let best: MutablePartition | undefined;
  let bestGain = -Infinity;
  let scanned = 0;
  for (const partition of placement.scanPartitions(from)) {
    if (best !== undefined && ++scanned > CANDIDATES_MAX) break;
    const gain = placement.topicLoad(partition, from) - placement.topicLoad(partition, to);
    if (gain <= bestGain || !placement.mayMove(partition, from, to)) continue;
    best = partition;
    bestGain = gain;
  }
  return best;
}

/**
 * Moves one replica to a less loaded broker, through a third broker if rack constraints require it.
 */
function offloadReplica(placement: Placement, from: number, byLoad: readonly number[]): boolean {
  const lessLoaded = byLoad.filter((id) => placement.load(id) <= placement.load(from) - 2);
  for (const to of lessLoaded) {
    const partition = pickPartitionToMove(placement, from, to);
    if (partition === undefined) continue;
    placement.move(partition, from, to);
    return true;
  }
  for (const to of lessLoaded) {
    for (const intermediate of byLoad) {
      if (intermediate === from || intermediate === to) continue;
      const first = pickPartitionToMove(placement, from, intermediate);
      const second = first && pickPartitionToMove(placement, intermediate, to);
      if (second === undefined) continue;
      placement.move(first!, from, intermediate);
      placement.move(second, intermediate, to);
      return true;
    }
  }
  return false;
}

/** Balances replica counts. Terminates because every step reduces the imbalance. */
function balanceReplicas(placement: Placement): void {
  for (;;) {
    const byLoad = placement.nodes
      .map(({ id }) => id)
      .sort((a, b) => placement.load(a) - placement.load(b) || a - b);
    if (!byLoad.toReversed().some((from) => offloadReplica(placement, from, byLoad))) return;
  }
}

/** Placeholder broker ID of a replica that is not assigned yet. */
const UNASSIGNED = -1;

/**
 * Raises the replication factor of each partition to `replicas`, capped at the number of brokers.
 * Returns the changed partitions.
 */
export function planReplicationFactor(
  partitions: readonly PlacedPartition[],
  replicas: number,
  nodes: readonly PlacementNode[],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes);
  for (const partition of placement.partitions) {
    while (partition.replicas.length < Math.min(replicas, nodes.length)) {
      partition.replicas.push(UNASSIGNED);
      placement.move(partition, UNASSIGNED, placement.bestNode(partition, UNASSIGNED)!);
    }
  }
  return changedPartitions(partitions, placement.partitions);
}

/**
 * Returns the partitions whose replicas changed. Both lists must have the same partitions in the
 * same order.
 */
export const changedPartitions = (
  before: readonly PlacedPartition[],
  after: readonly PlacedPartition[],
) => after.filter(({ replicas }, i) => `${replicas}` !== `${before[i].replicas}`);

/**
 * Balances replicas across `nodes`, leaving replicas on `others` in place. Returns the changed
 * partitions.
 */
export function planRebalance(
  partitions: readonly PlacedPartition[],
  nodes: readonly PlacementNode[],
  others: readonly PlacementNode[] = [],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes, others);
  spreadOverRacks(placement);
  balanceReplicas(placement);
  return changedPartitions(partitions, placement.partitions);
}

/**
 * Moves all replicas of broker `leaving` to `nodes`. Returns the changed partitions. Throws
 * `PlacementError` if there are too few brokers. `others` are only needed for their racks.
 */
export function planDrain(
  partitions: readonly PlacedPartition[],
  leaving: number,
  nodes: readonly PlacementNode[],
  others: readonly PlacementNode[] = [],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes, others);
  for (const partition of placement.partitions) {
    if (!partition.replicas.includes(leaving)) continue;
    const to = placement.bestNode(partition, leaving);
    if (to === undefined) throw new PlacementError(partition);
    placement.move(partition, leaving, to);
  }
  return changedPartitions(partitions, placement.partitions);
}
