/** A naive share-partition with one object per offset, which the model compares with the real one. */
import { AcknowledgeType } from "../acknowledgements.ts";
import type { LockOwner } from "../runs.ts";
import type { ShareSettings } from "../settings.ts";

export type ReferenceState = "available" | "acquired" | "archiving" | "final";

export class ReferenceRecord {
  state: ReferenceState = "available";
  count = 0;
  owner: LockOwner | null = null;
  deadlineMs = Infinity;
  /** The outcome of an acknowledgement whose write has not ended. */
  pending: ReferenceState | null = null;

  /** These facts survive reloads. The log has no deliverable record at this offset. */
  isSkippable = false;
  /** A member has tried to finish the record, or its attempts were used up. */
  mayBeFinal = false;
  mayBeArchiving = false;
  /** A member was told that its final acknowledgement succeeded. */
  mustNotRedeliver = false;
  /** When the backoffs of its failed deliveries end. */
  readonly retryTimes = new Set<number>();
}

export class Reference {
  readonly records: ReferenceRecord[] = [];
  hasDeadLetters = false;

  constructor(private readonly settings: ShareSettings) {}

  isAcquirable(offset: number): boolean {
    const { state, deadlineMs } = this.records[offset];
    return state === "available" && deadlineMs === Infinity;
  }

  acquire(record: ReferenceRecord, owner: LockOwner, nowMs: number): void {
    record.state = "acquired";
    record.count++;
    record.owner = owner;
    record.deadlineMs = nowMs + this.settings.lockDurationMs;
  }

  acknowledge(record: ReferenceRecord, type: number, nowMs: number): void {
    if (type === AcknowledgeType.RENEW) record.deadlineMs = nowMs + this.settings.lockDurationMs;
    else record.pending = this.outcome(record, type);
    if (type === AcknowledgeType.RELEASE) record.retryTimes.add(nowMs + this.delayMs(record));
  }

  private outcome(record: ReferenceRecord, type: number): ReferenceState {
    const isRelease = type === AcknowledgeType.RELEASE;
    if (isRelease && record.count < this.settings.deliveryCountLimit) return "available";
    if (this.hasDeadLetters && (isRelease || type === AcknowledgeType.REJECT)) {
      record.mayBeArchiving = true;
      return "archiving";
    }
    record.mayBeFinal = true;
    return "final";
  }

  endWrite(record: ReferenceRecord, isCommitted: boolean, nowMs: number): void {
    const { pending } = record;
    record.pending = null;
    if (pending === null) return;
    if (!isCommitted) {
      record.deadlineMs = Math.max(record.deadlineMs, nowMs);
      return;
    }
    this.enter(record, pending, nowMs);
    if (pending !== "available") record.mustNotRedeliver = true;
  }

  delayMs({ count }: ReferenceRecord): number {
    const { retryBackoffMs, retryBackoffMsMax } = this.settings;
    return Math.min(retryBackoffMs << (count - 1), retryBackoffMsMax);
  }

  private enter(record: ReferenceRecord, state: ReferenceState, nowMs: number): void {
    const delayMs = this.delayMs(record);
    record.state = state;
    record.owner = null;
    record.deadlineMs = state === "available" && delayMs > 0 ? nowMs + delayMs : Infinity;
  }

  release(owner: LockOwner, nowMs: number): void {
    for (const record of this.records) if (record.owner === owner) record.deadlineMs = nowMs;
  }

  expire(nowMs: number): void {
    for (const record of this.records) {
      if (record.state === "acquired" && record.pending === null && record.deadlineMs <= nowMs) {
        record.retryTimes.add(record.deadlineMs + this.delayMs(record));
        this.enter(record, this.outcome(record, AcknowledgeType.RELEASE), record.deadlineMs);
      }
      if (record.state === "available" && record.deadlineMs <= nowMs) record.deadlineMs = Infinity;
    }
  }

  reset(record: ReferenceRecord, state: ReferenceState, count: number): void {
    Object.assign(record, { state, count, owner: null, deadlineMs: Infinity, pending: null });
  }
}
