/** Connects consumed records to the transaction that commits their offsets. The producer imports only this file. */
import type { OffsetAndMetadata } from "../../../client/admin/group_offsets.ts";
import type { GroupMetadata } from "../../../client/consumer/consumer.ts";
import type { Position } from "../api.d.ts";
import { ClientError } from "../errors.ts";

/** A transaction exceeded `transactionTimeout`. */
export class ExpiryError extends ClientError {}

/** The consumer's part of a transaction. Call exactly one of `committed` and `failed`. */
export interface TransactionLink {
  /**
   * Returns the next offsets to consume, and the member's current identity. Call it before the transaction starts, and
   * before each attempt to send the offsets. Throws a `ClientError` with the code `STALE_RECORDS` if a partition was
   * revoked or repositioned after its records were delivered.
   */
  prepare(): { readonly offsets: readonly OffsetAndMetadata[]; readonly group: GroupMetadata };
  committed(transact: Transact): void;
  /** Returns the partitions to their committed offsets. Pass the error that `transaction` rejects with. */
  failed(error: unknown): void;
}

/** Commits only the offsets of `link`, in another transaction of the same producer. */
export type Transact = (link: TransactionLink) => Promise<void>;

export interface RecordOwner {
  link(records: readonly Position[]): TransactionLink;
}

/** Identifies consecutive deliveries from one partition. A seek or a new assignment starts another origin. */
export interface Origin {
  readonly owner: RecordOwner;
}

/** A subclass adds its private fields to `target`. */
class Extension {
  constructor(target: object) {
    return target;
  }
}

/** A private field leaves the record a plain object, and costs much less than a `WeakMap` or `defineProperty`. */
export class OriginTag extends Extension {
  readonly #origin: Origin;

  constructor(record: object, origin: Origin) {
    super(record);
    this.#origin = origin;
  }

  /** Throws `TypeError` unless a consumer delivered this object. */
  static of(record: unknown): Origin {
    if (typeof record === "object" && record !== null && #origin in record) return record.#origin;
    throw new TypeError("Invalid record: pass the object that the consumer delivered, not a copy");
  }
}

/**
 * Call it synchronously in `transaction`, because a revocation waits for open links. Returns null for an empty list.
 * Throws `TypeError` unless all records are from one consumer with a group and `autoCommit: false`.
 */
export function linkConsumed(consumed: readonly Position[]): TransactionLink | null {
  if (!Array.isArray(consumed)) throw new TypeError("consumed must be an array of records");
  return consumed.length === 0 ? null : OriginTag.of(consumed[0]).owner.link(consumed);
}
