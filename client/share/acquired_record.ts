/** A record that a share consumer has acquired, the state of its lock, and the ways to acknowledge it. */
import type { Record } from "../../protocol/records/read.ts";

/** The wire values of the acknowledgement types (KIP-932, KIP-1222). */
export const ACKNOWLEDGE_TYPES = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export type AcknowledgeType = Exclude<keyof typeof ACKNOWLEDGE_TYPES, "gap">;

export interface SharePartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export function partitionKey({ topicId, partition }: Omit<SharePartition, "topic">): string {
  return `${topicId}:${partition}`;
}

/** Consecutive failures of one kind of request. The times are monotonic. */
export interface Outage {
  /** Such as "Fetching jobs-3". */
  readonly subject: string;
  readonly partition?: SharePartition;
  readonly cause: Error;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/** One delivery of a record. A redelivery is a new object, so a stale one cannot acknowledge it. */
export interface AcquiredRecord extends SharePartition {
  readonly record: Record;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** Whether the leader reports that a member released the previous delivery. Kafka never does. */
  readonly wasReleased: boolean;
  /** When the lock expires at the earliest, on the consumer's monotonic clock. */
  readonly lockDeadlineMs: number;
  /** Whether the record is locked, as far as the consumer knows, and not yet accepted, released or rejected. */
  readonly isHeld: boolean;
  /** See `ShareConsumer.setExempt`. */
  readonly isExempt: boolean;
}

export function recordName({ topic, partition, record }: AcquiredRecord): string {
  return `offset ${record.offset} of ${topic}-${partition}`;
}

/** The broker may deliver the record again, to any member. `cause` is the reason. */
export class LockLostError extends Error {
  override name = "LockLostError";

  constructor(record: AcquiredRecord, cause: Error) {
    super(`Lost the lock on ${recordName(record)}: ${cause.message}`, { cause });
  }
}

/** The broker did not confirm an acknowledgement. `cause` is the reason. */
export class AcknowledgementError extends Error {
  override name = "AcknowledgementError";

  /** @param outcome "failed" if it certainly had no effect, and "unknown" if it may have been stored. */
  constructor(
    record: AcquiredRecord,
    type: AcknowledgeType,
    readonly outcome: "failed" | "unknown",
    cause: Error,
  ) {
    const subject = `${type} ${recordName(record)}`;
    super(
      outcome === "failed"
        ? `Failed to ${subject}: ${cause.message}`
        : `The request to ${subject} may or may not have succeeded: ${cause.message}`,
      { cause },
    );
  }
}
