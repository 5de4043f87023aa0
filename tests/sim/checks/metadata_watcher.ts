/** Reports the changes of leaders, ISRs and fencing, according to the node with the newest metadata. */
import {
  EMPTY_IMAGE,
  isActive,
  type MetadataImage,
  type PartitionImage,
} from "../../../cluster/image/metadata_image.ts";
import { internalsOf } from "../core/internals.ts";
import type { Machine } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";

/** Two changes of one partition within this time are reported as one. */
const POLL_MS = 4;

/** A change may be committed this long after the broker has responded again. */
const UNRESPONSIVE_MEMORY_MS = 1000;

export interface PartitionChange {
  readonly topic: string;
  /** The topic and the partition index. */
  readonly name: string;
  readonly before: PartitionImage;
  readonly after: PartitionImage;
  /** The replicas whose brokers were down, unresponsive, fenced or shutting down, or have registered again. */
  readonly unavailable: readonly number[];
}

/** Returns the replicas that left the ISR although their brokers were available. */
export function evictedBy({ before, after, unavailable }: PartitionChange): number[] {
  return before.isr.filter((id) => !after.isr.includes(id) && !unavailable.includes(id));
}

export function describeChange({ name, before, after }: PartitionChange): string {
  return `${name} changed from leader ${before.leader} and ISR [${before.isr}] ` +
    `to leader ${after.leader} and ISR [${after.isr}]`;
}

export class MetadataWatcher {
  image: MetadataImage = EMPTY_IMAGE;
  readonly changeListeners: ((change: PartitionChange) => void)[] = [];
  readonly fenceListeners: ((brokerId: number) => void)[] = [];
  /** When the active controller last got no response from each broker. */
  private readonly unresponsiveMs = new Map<number, number>();

  constructor(private readonly sim: Simulation, private readonly machines: readonly Machine[]) {}

  /** Polls the nodes until the history ends. */
  start(): void {
    const previous = this.image;
    for (const { broker } of this.machines) {
      if (broker === null) continue;
      const { metadata: { loader: { image } }, services } = internalsOf(broker);
      if (image.offset > this.image.offset) this.image = image;
      for (const id of services.heartbeatManager.unresponsiveBrokers()) {
        this.unresponsiveMs.set(id, this.sim.nowMs);
      }
    }
    if (this.image !== previous) {
      this.reportFencing(previous);
      this.reportChanges(previous);
    }
    this.sim.clock.schedule(POLL_MS, () => this.start());
  }

  private reportFencing(previous: MetadataImage): void {
    for (const { id, fenced } of this.image.brokers.values()) {
      if (!fenced || previous.brokers.get(id)?.fenced !== false) continue;
      for (const listener of this.fenceListeners) listener(id);
    }
  }

  private reportChanges(previous: MetadataImage): void {
    for (const { name: topic, partitions } of this.image.topicsByName.values()) {
      for (const [index, after] of partitions.entries()) {
        const before = previous.topicsByName.get(topic)?.partitions[index];
        if (before === undefined) continue;
        if (before.leader === after.leader && `${before.isr}` === `${after.isr}`) continue;
        const unavailable = after.replicas.filter((id) => !this.isAvailable(id, previous));
        const change = { topic, name: `${topic}-${index}`, before, after, unavailable };
        this.sim.log(describeChange(change));
        for (const listener of this.changeListeners) listener(change);
      }
    }
  }

  private isAvailable(id: number, previous: MetadataImage): boolean {
    const { image, machines, sim } = this;
    if (sim.nowMs - (this.unresponsiveMs.get(id) ?? -Infinity) < UNRESPONSIVE_MEMORY_MS) {
      return false;
    }
    return machines.some((machine) => machine.id === id && machine.broker !== null) &&
      isActive(previous, id) && isActive(image, id) &&
      previous.brokers.get(id)?.epoch === image.brokers.get(id)?.epoch;
  }
}
