/** The nodes, racks and topics of one history. Every broker has the same share of each topic. */
import type { Simulation } from "../../core/simulation.ts";

export interface TopicLayout {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly minIsr: number;
  /** Whether the topic has `flush.messages=1`. */
  readonly isFlushed: boolean;
  /** The `acks` of its producers, or null if the topic is idle. */
  readonly acks: "all" | "1" | null;
}

export interface Layout {
  /** The brokers that host the initial replicas. */
  readonly brokerIds: readonly number[];
  /** An additional broker without replicas, or null. */
  readonly spareId: number | null;
  readonly voterIds: readonly number[];
  /** The rack of each broker. It is empty if the cluster has no racks. */
  readonly racks: ReadonlyMap<number, string>;
  readonly topics: readonly TopicLayout[];
}

/** A scenario's requirements. The seed chooses an omitted option that has no default. */
export interface LayoutOptions {
  readonly hasDedicatedControllers?: boolean;
  readonly hasAcksOneTopic?: boolean;
  /** The default is false. */
  readonly hasSpareBroker?: boolean;
  /** The default is 1. */
  readonly idlePartitionsPerBroker?: number;
}

const DEDICATED_VOTER_IDS = [11, 12, 13];

export function randomLayout(sim: Simulation, options: LayoutOptions): Layout {
  const { hasDedicatedControllers = sim.chance(35), hasAcksOneTopic = sim.chance(30) } = options;
  const brokerIds = sim.chance(65) ? [1, 2, 3] : [1, 2, 3, 4, 5];
  const spareId = options.hasSpareBroker ? brokerIds.length + 1 : null;
  const voterIds = hasDedicatedControllers
    ? DEDICATED_VOTER_IDS
    : brokerIds.slice(0, sim.pick([3, brokerIds.length]));
  const rackCount = sim.pick([0, 0, 2, 2, 3]);
  const allIds = spareId === null ? brokerIds : [...brokerIds, spareId];
  const racks = new Map(rackCount === 0 ? [] : allIds.map((id) => [id, `r${id % rackCount}`]));
  const replicationFactor = sim.pick([2, 3, brokerIds.length]);
  const minIsr = sim.between(1, replicationFactor);
  const partitionCount = brokerIds.length;
  const idleCount = partitionCount * (options.idlePartitionsPerBroker ?? 1);
  const standard = { partitionCount, replicationFactor: 3, minIsr: 2, isFlushed: false };
  const topics: TopicLayout[] = [
    { ...standard, name: "flushed", isFlushed: true, acks: "all" },
    {
      ...standard,
      name: "varied",
      replicationFactor,
      minIsr,
      isFlushed: sim.chance(30),
      acks: "all",
    },
    { ...standard, name: "idle", partitionCount: idleCount, acks: null },
  ];
  if (hasAcksOneTopic) topics.push({ ...standard, name: "acks1", acks: "1" });
  return { brokerIds, spareId, voterIds, racks, topics };
}

export function describeLayout({ brokerIds, voterIds, racks, topics }: Layout): string {
  const described = topics.map(({ name, replicationFactor, minIsr, isFlushed }) =>
    `${name} (RF ${replicationFactor}, min ISR ${minIsr}${isFlushed ? ", flushed" : ""})`
  );
  return `brokers [${brokerIds}], racks [${[...racks.values()]}], voters [${voterIds}], ` +
    `topics ${described.join(", ")}`;
}

/** The brokers lead the partitions in turn. The first replica is the preferred leader. */
export function replicasOf({ brokerIds }: Layout, topic: TopicLayout, partition: number): number[] {
  return Array.from(
    { length: topic.replicationFactor },
    (_, i) => brokerIds[(partition + i) % brokerIds.length],
  );
}

/** The size below which an ISR must not shrink early. */
export function isrFloor({ minIsr, replicationFactor }: TopicLayout): number {
  return Math.max(minIsr, Math.floor(replicationFactor / 2) + 1);
}

/** Returns the rule that forbids an early removal of `removed` from an ISR, or null if none does. */
export function shrinkObstacle(
  { racks }: Layout,
  topic: TopicLayout,
  isr: readonly number[],
  removed: readonly number[],
): string | null {
  const remaining = isr.filter((id) => !removed.includes(id));
  const rackCount = (ids: readonly number[]) => new Set(ids.map((id) => racks.get(id))).size;
  if (remaining.length < isrFloor(topic)) return `at least ${isrFloor(topic)} replicas`;
  if (rackCount(isr) > 1 && rackCount(remaining) === 1) return "more than one rack";
  return null;
}
