/** The errors that `takhin/streams` exports. `api.d.ts` documents them. */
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
