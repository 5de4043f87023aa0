/** The errors that `takhin/streams` exports. `api.d.ts` documents them. Also describes any thrown value. */
import type { DroppedRecord, Owner } from "../api.d.ts";

export class TopologyError extends Error {
  override name = "TopologyError";
}

export class ProcessingError extends Error {
  override name = "ProcessingError";

  constructor(
    message: string,
    readonly operator: string,
    readonly source: DroppedRecord["source"],
    cause: unknown,
  ) {
    super(message, { cause });
  }
}

export class NotAvailableError extends Error {
  override name = "NotAvailableError";

  constructor(message: string, readonly owner: Owner) {
    super(message);
  }
}

/** A callback can throw any value, also one that cannot be converted to a string. */
export function messageOf(thrown: unknown): string {
  if (typeof thrown !== "object" || thrown === null) return String(thrown);
  const { message } = thrown as { message?: unknown };
  return typeof message === "string" ? message : "an object that is not an Error was thrown";
}
