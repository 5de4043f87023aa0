/**
 * Records what the members of a share group received and acknowledged, and checks each delivery.
 *
 * Locks live only in the leader's memory, so a record has one holder within a leader epoch. After a
 * failover, the new leader may deliver a record that a member still processes. A record whose
 * acknowledgement has succeeded is never delivered by a later fetch, on any broker.
 */
import { AcknowledgeType } from "../../../../coordinator/share/partition/acknowledgements.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import type { Simulation } from "../../core/simulation.ts";

export const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** One acquisition of an offset, as its member observed it. */
export interface Delivery {
  readonly member: string;
  readonly partition: TopicPartition;
  readonly offset: number;
  /** Null for a transaction marker, and for an offset that compaction has removed. */
  readonly value: string | null;
  readonly count: number;
  readonly node: number;
  /** Null if the node's leader epoch changed during the fetch. */
  readonly leaderEpoch: number | null;
  readonly requestedMs: number;
  readonly receivedMs: number;
  /** The lock cannot expire before this time. */
  expiresMs: number;
  /** The member is known to have held the lock from `receivedMs` until this time. */
  heldUntilMs: number;
}

export class RecordHistory {
  readonly deliveries: Delivery[] = [];
  /** These include acknowledgements with an unknown outcome. */
  mayBeAccepted = false;
  mayBeRejected = false;
  /** A rejection also succeeds after the end of its lock, without effect, if the offset is finished. */
  isRejectedUnderLock = false;
  /** When a member first learned that it had accepted or rejected the record. */
  finishedMs = Infinity;
}

export class Ledger {
  /** By partition name and offset. */
  private readonly histories = new Map<string, Map<number, RecordHistory>>();
  /** The fetches without a response, by partition name. Each may have used a delivery attempt. */
  private readonly lostFetches = new Map<string, number>();
  finishedCount = 0;

  constructor(private readonly sim: Simulation, readonly deliveryCountLimit: number) {}

  historiesOf(partition: TopicPartition): Map<number, RecordHistory> {
    const histories = this.histories.get(nameOf(partition)) ?? new Map();
    this.histories.set(nameOf(partition), histories);
    return histories;
  }

  historyOf(partition: TopicPartition, offset: number): RecordHistory {
    const histories = this.historiesOf(partition);
    const history = histories.get(offset) ?? new RecordHistory();
    histories.set(offset, history);
    return history;
  }

  lostFetchesOf(partition: TopicPartition): number {
    return this.lostFetches.get(nameOf(partition)) ?? 0;
  }

  recordLostFetch(partition: TopicPartition): void {
    this.lostFetches.set(nameOf(partition), this.lostFetchesOf(partition) + 1);
  }

  recordDelivery(delivery: Delivery): void {
    const { partition, offset, count, requestedMs } = delivery;
    const { deliveries, finishedMs } = this.historyOf(partition, offset);
    const twin = deliveries.find((each) => isSameEpoch(each, delivery) && each.count === count);
    deliveries.push(delivery);
    if (count > 1) this.sim.count("share: record redelivered");
    if (deliveries.some((each) => isSameEpoch(each, delivery) && hasExpired(each))) {
      this.sim.count("share: lock expired");
    }
    if (count < 1 || count > this.deliveryCountLimit) {
      this.fail(partition, offset, `exceeds the delivery count limit ${this.deliveryCountLimit}`);
    } else if (requestedMs > finishedMs) {
      this.fail(partition, offset, `was delivered after its acknowledgement at ${finishedMs}`);
    } else if (twin !== undefined) {
      this.fail(partition, offset, "was delivered twice with the same count in one leader epoch");
    }
  }

  /** The member's session was still open after `aliveMs`, and it had not given up the lock. */
  recordHeld(delivery: Delivery, aliveMs: number): void {
    const { partition, offset, receivedMs } = delivery;
    const heldUntilMs = delivery.heldUntilMs = Math.min(aliveMs, delivery.expiresMs);
    for (const other of this.historyOf(partition, offset).deliveries) {
      if (other === delivery || !isSameEpoch(other, delivery)) continue;
      const isAcquiredMeanwhile = other.requestedMs > receivedMs && other.receivedMs < heldUntilMs;
      const overlaps = Math.max(receivedMs, other.receivedMs) <
        Math.min(heldUntilMs, other.heldUntilMs);
      if (isAcquiredMeanwhile || overlaps) this.fail(partition, offset, "had two holders at once");
    }
  }

  /** `code` is undefined if there was no response. */
  recordAcknowledgement({ partition, offset }: Delivery, type: number, code?: number): void {
    const isAccept = type === AcknowledgeType.ACCEPT;
    if (!isAccept && type !== AcknowledgeType.REJECT) return;
    if (code === ErrorCode.INVALID_RECORD_STATE) return;
    const history = this.historyOf(partition, offset);
    if (isAccept) history.mayBeAccepted = true;
    else history.mayBeRejected = true;
    if (code !== ErrorCode.NONE) return;
    history.finishedMs = Math.min(history.finishedMs, this.sim.nowMs);
    this.finishedCount++;
  }

  fail(partition: TopicPartition, offset: number, problem: string): void {
    const deliveries = this.historyOf(partition, offset).deliveries.map((each) =>
      `attempt ${each.count} to ${each.member} by node ${each.node} in epoch ${each.leaderEpoch}, ` +
      `requested at ${each.requestedMs}, held from ${each.receivedMs} to ${each.heldUntilMs}`
    );
    this.sim.fail([`${nameOf(partition)}: offset ${offset} ${problem}`, ...deliveries].join("\n"));
  }
}

/** Whether the member kept the record until shortly before the end of its lock. */
function hasExpired({ heldUntilMs, expiresMs, receivedMs }: Delivery): boolean {
  return heldUntilMs > receivedMs && heldUntilMs === expiresMs;
}

function isSameEpoch(a: Delivery, b: Delivery): boolean {
  return a.leaderEpoch !== null && a.leaderEpoch === b.leaderEpoch && a.node === b.node;
}
