/** Validates acknowledgements, with Kafka's error codes and messages. */
import { KafkaError } from "../../../protocol/errors.ts";
import { RENEW_EXEMPT } from "../../../protocol/share_exemption.ts";
import { type LockOwner, type OffsetRange, type Run, runIndexAt } from "./runs.ts";

export const AcknowledgeType = { GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, RENEW: 4 } as const;

export function isRenewal(type: number): boolean {
  return type === AcknowledgeType.RENEW || type === RENEW_EXEMPT;
}

export interface AcknowledgementBatch extends OffsetRange {
  /** One type for all offsets, or one for each. */
  readonly acknowledgeTypes: readonly number[];
}

/** Offsets with the same acknowledge type. */
export interface AcknowledgedRange extends OffsetRange {
  readonly type: number;
}

/** Whether the batches are valid regardless of any state. As in Kafka, two may share an offset. */
export function isWellFormed(batches: readonly AcknowledgementBatch[], mayRenew: boolean): boolean {
  let previousOffset = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (firstOffset > lastOffset || firstOffset < previousOffset) return false;
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) return false;
    for (const type of types) {
      if (isRenewal(type) ? !mayRenew : type < 0 || type > AcknowledgeType.REJECT) return false;
    }
    previousOffset = lastOffset;
  }
  return true;
}

const invalidState = (message: string) => new KafkaError("INVALID_RECORD_STATE", message);

export function nothingInFlightError(): KafkaError {
  return invalidState(
    "Batch record not found. The request batch offsets are not found in the cache.",
  );
}

function notAcquiredError(isSplit: boolean): KafkaError {
  return invalidState(
    isSplit
      ? "The offset cannot be acknowledged. The offset is not acquired."
      : "The batch cannot be acknowledged. The batch is not in the acquired state.",
  );
}

/**
 * Returns the ranges of well-formed batches, without the offsets below `startOffset`. Throws
 * `KafkaError` unless the owner holds all of them.
 */
export function checkAcknowledgements(
  runs: readonly Run[],
  startOffset: number,
  owner: LockOwner,
  batches: readonly AcknowledgementBatch[],
  isRenewEnabled: boolean,
): AcknowledgedRange[] {
  const ranges: AcknowledgedRange[] = [];
  for (const batch of batches) {
    if (batch.lastOffset < startOffset) continue;
    const firstOffset = Math.max(batch.firstOffset, startOffset);
    requireHeld(runs, owner, firstOffset, batch.lastOffset);
    if (firstOffset === ranges.at(-1)?.lastOffset) throw notAcquiredError(true);
    const added = ranges.length;
    addRanges(batch, firstOffset, ranges);
    if (!isRenewEnabled && ranges.slice(added).some(({ type }) => isRenewal(type))) {
      throw invalidState("Renewing acquisition locks is not enabled for the group.");
    }
  }
  return ranges;
}

function requireHeld(runs: readonly Run[], owner: LockOwner, first: number, last: number): void {
  if (runs.length === 0) throw nothingInFlightError();
  const { lastOffset } = runs[runs.length - 1];
  if (last > lastOffset) {
    throw new KafkaError(
      "INVALID_REQUEST",
      `Batch record not found. The ${first > lastOffset ? "first" : "last"} offset in request is ` +
        "past acquired records.",
    );
  }
  for (let at = runIndexAt(runs, first); at < runs.length && runs[at].firstOffset <= last; at++) {
    const run = runs[at];
    const isSplit = run.batch?.isSplit ?? false;
    if (run.owner === null || run.pendingState !== null) throw notAcquiredError(isSplit);
    if (run.owner !== owner) {
      throw invalidState(`Member is not the owner of ${isSplit ? "offset" : "batch record"}`);
    }
  }
}

function addRanges(batch: AcknowledgementBatch, from: number, ranges: AcknowledgedRange[]): void {
  const { lastOffset, acknowledgeTypes: types } = batch;
  if (types.length === 1) {
    ranges.push({ firstOffset: from, lastOffset, type: types[0] });
    return;
  }
  let firstOffset = from;
  for (let offset = from; offset <= lastOffset; offset++) {
    const at = offset - batch.firstOffset;
    if (offset < lastOffset && types[at + 1] === types[at]) continue;
    ranges.push({ firstOffset, lastOffset: offset, type: types[at] });
    firstOffset = offset + 1;
  }
}
