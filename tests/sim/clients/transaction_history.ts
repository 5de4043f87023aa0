/** Records the transactions that producers ran, and the responses that they received. */

/** A topic and a partition index, such as `a-0`. */
export type PartitionName = string;

export interface WrittenRecord {
  readonly value: string;
  /** The acknowledged offset, or null. */
  offset: number | null;
}

/** The outcome of a transaction, as far as its producer knows. */
export type Outcome =
  /** No commit was requested, so none of its records may become visible. */
  | "open"
  /** The commit got no response. Either all of its records become visible, or none. */
  | "committing"
  | "committed"
  | "aborted";

export class SimulatedTransaction {
  outcome: Outcome = "open";
  /** The records of each partition, in send order. */
  readonly written = new Map<PartitionName, WrittenRecord[]>();
  /** Whether the transaction committed its number as a consumer offset. */
  hasOffset = false;

  constructor(
    /** Increases with each transaction of a transactional ID. */
    readonly number: number,
    readonly transactionalId: string,
  ) {}

  /** Adds a record with a unique value. */
  write(partition: PartitionName): WrittenRecord {
    const written = this.written.get(partition) ?? [];
    this.written.set(partition, written);
    const record: WrittenRecord = {
      value: `${this.transactionalId}/${this.number}/${written.length}`,
      offset: null,
    };
    written.push(record);
    return record;
  }
}

export class TransactionHistory {
  readonly transactions: SimulatedTransaction[] = [];
  /** The application instance that received each producer ID and epoch. */
  private readonly producers = new Map<string, object>();

  begin(transactionalId: string): SimulatedTransaction {
    const transaction = new SimulatedTransaction(this.transactions.length, transactionalId);
    this.transactions.push(transaction);
    return transaction;
  }

  /** Records that `instance` received a producer ID and epoch. Returns false if another one did. */
  claim(producerId: number, producerEpoch: number, instance: object): boolean {
    const key = `${producerId}/${producerEpoch}`;
    const existing = this.producers.get(key) ?? instance;
    this.producers.set(key, existing);
    return existing === instance;
  }
}
