/**
 * Which replicas belong on which nodes. Pure planning: the fewest moves after which every node has as many
 * replicas as the others, and a partition's replicas are in as many racks as there can be.
 */

export interface PlacedPartition {
  readonly topic: string;
  readonly partition: number;
  /** Node ids; the first is to lead. */
  readonly replicas: readonly number[];
}

export interface PlacementNode {
  readonly id: number;
  readonly rack: string | null;
}

/** A partition cannot keep its number of replicas. */
export class PlacementError extends Error {
  override name = "PlacementError";
}

/** A partition whose replicas are about to change. */
interface Placed {
  readonly topic: string;
  readonly partition: number;
  replicas: number[];
}

/** What each node has, kept up to date while replicas move. */
class Placement {
  readonly partitions: readonly Placed[];
  private readonly racks: ReadonlyMap<number, string | null>;
  private readonly held = new Map<number, Set<Placed>>();
  /** How many replicas of a topic a node has, by `topic/node`. */
  private readonly topicLoads = new Map<string, number>();

  /** `nodes` are those that give and take replicas; what `others` have stays there. */
  constructor(
    partitions: readonly PlacedPartition[],
    readonly nodes: readonly PlacementNode[],
    others: readonly PlacementNode[] = [],
  ) {
    this.racks = new Map([...others, ...nodes].map(({ id, rack }) => [id, rack]));
    this.partitions = partitions.map((each) => ({ ...each, replicas: [...each.replicas] }));
    for (const { id } of nodes) this.held.set(id, new Set());
    for (const partition of this.partitions) {
      for (const id of partition.replicas) this.note(partition, id);
    }
  }

  private note(partition: Placed, id: number): void {
    this.held.get(id)?.add(partition);
    this.addTopicLoad(partition, id, 1);
  }

  private addTopicLoad({ topic }: Placed, id: number, by: number): void {
    const key = `${topic}/${id}`;
    this.topicLoads.set(key, (this.topicLoads.get(key) ?? 0) + by);
  }

  load(id: number): number {
    return this.held.get(id)!.size;
  }

  topicLoad({ topic }: Placed, id: number): number {
    return this.topicLoads.get(`${topic}/${id}`) ?? 0;
  }

  heldBy(id: number): ReadonlySet<Placed> {
    return this.held.get(id)!;
  }

  /** In how many racks the replicas are, if one is on `to` instead of `from`. */
  racksOf({ replicas }: Placed, from?: number, to?: number): number {
    return new Set(replicas.map((id) => this.racks.get(id === from ? to! : id))).size;
  }

  /** Whether a replica may move without bringing the partition into fewer racks. */
  mayMove(partition: Placed, from: number, to: number): boolean {
    return !partition.replicas.includes(to) &&
      this.racksOf(partition, from, to) >= this.racksOf(partition);
  }

  move(partition: Placed, from: number, to: number): void {
    partition.replicas = partition.replicas.map((id) => id === from ? to : id);
    this.held.get(from)?.delete(partition);
    this.addTopicLoad(partition, from, -1);
    this.note(partition, to);
  }

  /** Where a replica is best: in a rack of its own, then where there are few, then few of its topic. */
  bestNode(partition: Placed, from: number): number | undefined {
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

/** Compares lists of numbers as words are. */
function isBefore(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return at >= 0 && a[at] < b[at];
}

/** Has replicas spread over more racks where a partition shares one without need. */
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

/** The partition that may best move from one node to another: the one whose topic gains the most by it. */
function movable(placement: Placement, from: number, to: number): Placed | undefined {
  let best: Placed | undefined;
  let bestGain = -Infinity;
  for (const partition of placement.heldBy(from)) {
    const gain = placement.topicLoad(partition, from) - placement.topicLoad(partition, to);
    if (gain <= bestGain || !placement.mayMove(partition, from, to)) continue;
    best = partition;
    bestGain = gain;
  }
  return best;
}

/** Moves one replica from a full node to one with less, over a third where racks leave no other way. */
function relieve(placement: Placement, from: number, byLoad: readonly number[]): boolean {
  const emptier = byLoad.filter((id) => placement.load(id) <= placement.load(from) - 2);
  for (const to of emptier) {
    const partition = movable(placement, from, to);
    if (partition === undefined) continue;
    placement.move(partition, from, to);
    return true;
  }
  for (const to of emptier) {
    for (const between of byLoad) {
      if (between === from || between === to) continue;
      const first = movable(placement, from, between);
      const second = first && movable(placement, between, to);
      if (second === undefined) continue;
      placement.move(first!, from, between);
      placement.move(second, between, to);
      return true;
    }
  }
  return false;
}

/** Evens out how many replicas the nodes have. Each step makes them more even, so that it ends. */
function evenOut(placement: Placement): void {
  for (;;) {
    const byLoad = placement.nodes
      .map(({ id }) => id)
      .sort((a, b) => placement.load(a) - placement.load(b) || a - b);
    if (!byLoad.toReversed().some((from) => relieve(placement, from, byLoad))) return;
  }
}

/** Stands for a replica that has no place yet. */
const NOWHERE = -1;

/**
 * Gives partitions that have fewer replicas so many, or one on each node where there are not enough. Returns the
 * partitions that change.
 */
export function replicated(
  partitions: readonly PlacedPartition[],
  replicas: number,
  nodes: readonly PlacementNode[],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes);
  for (const partition of placement.partitions) {
    while (partition.replicas.length < Math.min(replicas, nodes.length)) {
      partition.replicas.push(NOWHERE);
      placement.move(partition, NOWHERE, placement.bestNode(partition, NOWHERE)!);
    }
  }
  return changed(partitions, placement.partitions);
}

/** Those of `after` whose replicas are others than in `before`, which has the same partitions in order. */
export const changed = (before: readonly PlacedPartition[], after: readonly PlacedPartition[]) =>
  after.filter(({ replicas }, i) => `${replicas}` !== `${before[i].replicas}`);

/**
 * Spreads replicas evenly over the nodes; those on `others` stay where they are. Returns the partitions
 * that change.
 */
export function rebalanced(
  partitions: readonly PlacedPartition[],
  nodes: readonly PlacementNode[],
  others: readonly PlacementNode[] = [],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes, others);
  spreadOverRacks(placement);
  evenOut(placement);
  return changed(partitions, placement.partitions);
}

/**
 * Brings the replicas of a node to the others, which `nodes` are. Returns the partitions that change.
 * Throws `PlacementError` where there are too few nodes.
 */
export function drained(
  partitions: readonly PlacedPartition[],
  leaving: number,
  nodes: readonly PlacementNode[],
): PlacedPartition[] {
  const placement = new Placement(partitions, nodes);
  for (const partition of placement.partitions) {
    if (!partition.replicas.includes(leaving)) continue;
    const to = placement.bestNode(partition, leaving);
    if (to === undefined) {
      const { topic, replicas } = partition;
      throw new PlacementError(
        `${topic} has ${replicas.length} replicas, and without node ${leaving} there are too few ` +
          "nodes for them; add a node first",
      );
    }
    placement.move(partition, leaving, to);
  }
  return changed(partitions, placement.partitions);
}
