/** Numbers the events of a transaction, and builds its BEGIN and END events. */
import { Struct, type Value } from "../../../../data/value.ts";
import { inHashMapOrder } from "../../../../data/value_text.ts";
import {
  TABLE_EVENT_COUNT,
  TRANSACTION_BLOCK,
  TRANSACTION_KEY,
  TRANSACTION_VALUE,
} from "./schemas.ts";

export interface KeyAndValue {
  readonly key: Struct;
  readonly value: Struct;
}

/** As in Debezium, each `id` is the transaction ID and the LSN of that event. */
export class TransactionMetadata {
  private total = 0n;
  private readonly counts = new Map<string, bigint>();

  constructor(private readonly xid: bigint, private readonly commitMs: bigint) {}

  begin(lsn: bigint): KeyAndValue {
    return this.boundary("BEGIN", lsn, null, null);
  }

  /** Counts an event, and returns its `transaction` field. */
  next(table: string, lsn: bigint): Struct {
    const count = (this.counts.get(table) ?? 0n) + 1n;
    this.counts.set(table, count);
    return new Struct(TRANSACTION_BLOCK, [`${this.xid}:${lsn}`, ++this.total, count]);
  }

  end(lsn: bigint): KeyAndValue {
    const counts = inHashMapOrder(this.counts).map((entry) => new Struct(TABLE_EVENT_COUNT, entry));
    return this.boundary("END", lsn, this.total, counts);
  }

  private boundary(status: string, lsn: bigint, total: Value, counts: Value): KeyAndValue {
    const id = `${this.xid}:${lsn}`;
    return {
      key: new Struct(TRANSACTION_KEY, [id]),
      value: new Struct(TRANSACTION_VALUE, [status, id, total, counts, this.commitMs]),
    };
  }
}
