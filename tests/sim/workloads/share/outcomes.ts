/** Checks at the end of a history that the share group has lost no record and invented none. */
import { SHARE_GROUP_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import { DeliveryState, type StateBatch } from "../../../../coordinator/share/persister.ts";
import { batchesOf, readRecords, type Record } from "../../../../protocol/records/read.ts";
import { shareRecords } from "../../../../protocol/share_records/mod.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { internalsOf } from "../../core/internals.ts";
import { DEAD_LETTERS, type Group, type Source } from "./group.ts";
import { nameOf } from "./ledger.ts";

const decoder = new TextDecoder();

/** What a partition should have delivered, by offset. */
export interface Expected {
  /** The records that may have been delivered. */
  readonly produced: ReadonlyMap<number, string>;
  /** The offsets that compaction has retained. */
  readonly retained: ReadonlySet<number>;
}

export class Outcomes {
  /** The ranges that were stored as failed after their last attempt, by topic ID and partition. */
  private readonly exhausted = new Map<string, StateBatch[]>();
  /** The copied value in each dead letter, by partition name and offset. */
  private readonly deadLetters = new Map<string, string | null>();

  constructor(private readonly group: Group, statePartitions: readonly TopicPartition[]) {
    for (const record of statePartitions.flatMap((each) => this.committedRecords(each))) {
      this.addState(record);
    }
    if (!group.hasDeadLetters) return;
    for (const record of this.committedRecords(DEAD_LETTERS)) this.addDeadLetter(record);
  }

  /** Includes the records that have been deleted since. */
  private committedRecords({ topic, partition }: TopicPartition): Record[] {
    const { machines: [{ broker }], invariants, sim } = this.group.cluster;
    const replica = internalsOf(broker!).replicas.require(topic, partition);
    if (topic === SHARE_GROUP_STATE_TOPIC && replica.log.logStartOffset > 0) {
      sim.count("share: state pruned");
    }
    return [...invariants.committedBatches(replica).values()].flatMap((bytes) => {
      const [batch] = batchesOf(bytes);
      return readRecords(batch);
    });
  }

  /** A member does not see an attempt whose response is lost, so the stored counts are needed. */
  private addState(record: Record): void {
    const { key, value } = shareRecords.decode(record.key!, record.value);
    const id = `${key.topicId} ${key.partition}`;
    const ranges = this.exhausted.get(id) ?? [];
    this.exhausted.set(id, ranges);
    for (const batch of value?.stateBatches ?? []) {
      const hasFailed = batch.deliveryState >= DeliveryState.ARCHIVING;
      if (hasFailed && batch.deliveryCount >= this.group.ledger.deliveryCountLimit) {
        ranges.push(batch);
      }
    }
  }

  private addDeadLetter({ headers, value }: Record): void {
    const header = (name: string) =>
      decoder.decode(headers.find(([key]) => decoder.decode(key) === `__dlq.errors.${name}`)![1]!);
    const id = `${header("topic")}-${header("partition")} ${header("offset")}`;
    this.deadLetters.set(id, value && decoder.decode(value));
    this.group.cluster.sim.count("share: dead letter");
  }

  private isExhausted(source: Source, offset: number): boolean {
    const { ledger } = this.group;
    const counts = ledger.historyOf(source, offset).deliveries.map(({ count }) => count);
    const attemptsMax = Math.max(0, ...counts) + ledger.lostFetchesOf(source);
    const ranges = this.exhausted.get(`${source.topicId} ${source.partition}`) ?? [];
    return attemptsMax >= ledger.deliveryCountLimit &&
      ranges.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
  }

  check(source: Source, expected: Expected): void {
    const { ledger } = this.group;
    for (const offset of new Set([...expected.retained, ...ledger.historiesOf(source).keys()])) {
      const problem = this.problemOf(source, offset, expected);
      if (problem !== null) return ledger.fail(source, offset, problem);
    }
  }

  private problemOf(source: Source, offset: number, expected: Expected): string | null {
    const { ledger, hasDeadLetters, cluster: { sim } } = this.group;
    const { deliveries, mayBeAccepted, mayBeRejected, isRejectedUnderLock } = ledger
      .historyOf(source, offset);
    const value = expected.produced.get(offset);
    const letter = this.deadLetters.get(`${nameOf(source)} ${offset}`);
    const isRetained = expected.retained.has(offset);
    const copies = [...deliveries.map((each) => each.value), letter ?? null];
    const invented = copies.find((each) => each !== null && each !== value);
    if (invented !== undefined) {
      return `was delivered as ${invented}, but ${value ?? "no committed record"} is there`;
    }
    const hasFailed = mayBeRejected || this.isExhausted(source, offset);
    if (letter !== undefined && !hasFailed) return "has a dead letter, but did not fail";
    if (letter === null && isRetained) return "has a dead letter without a copy";
    if (mayBeAccepted) return null;
    // Compaction may remove a record at any time before it is rejected.
    if (!isRetained && !isRejectedUnderLock) return null;
    if (!hasFailed) return "is lost: it was not accepted, rejected or exhausted";
    sim.count(mayBeRejected ? "share: record rejected" : "share: record exhausted");
    return hasDeadLetters && letter === undefined ? "failed, but has no dead letter" : null;
  }
}
