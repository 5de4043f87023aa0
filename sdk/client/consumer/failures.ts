/** The consumer's own error codes. */
import { messageOf } from "../../runtime/thrown.ts";
import type { ClientErrorCode, Position } from "../api.d.ts";
import { ClientError } from "../errors.ts";

export function fatalError(code: ClientErrorCode, message: string, cause?: unknown): ClientError {
  return new ClientError(code, message, { outcome: "failed", retriable: false, cause });
}

/** Unlike `DECODE_FAILED`, this is not the fault of a record, so `onError` must not skip it. */
export function codecError(cause: unknown): ClientError {
  return fatalError("CODEC_FAILED", `A codec failed to load: ${messageOf(cause)}`, cause);
}

export function staleRecordsError(name: string): ClientError {
  return fatalError(
    "STALE_RECORDS",
    `Partition ${name} was revoked or repositioned after these records were delivered. ` +
      "Discard them: uncommitted records are delivered again.",
  );
}

export function notAssignedError(name: string): ClientError {
  return fatalError(
    "NOT_ASSIGNED",
    `Partition ${name} is not assigned to this consumer: call seek in or after onAssigned`,
  );
}

export function positionLostError(
  lost: Position & { reason: string; resumeOffset: number },
): ClientError {
  const { topic, partition, offset, reason, resumeOffset } = lost;
  return fatalError(
    "POSITION_LOST",
    `Partition ${topic}-${partition} does not have offset ${offset} (${reason}). ` +
      `Set onPositionLost to continue at offset ${resumeOffset}, or change the group's offsets.`,
  );
}
