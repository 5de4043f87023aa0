/** What producers did in transactions, and what they were told of it. */

/** A partition of a topic that transactions write to, by name: `a-0`. */
export type PartitionName = string;

export interface Written {
  readonly value: string;
  /** Where the record is, once that was told. */
  offset: number | null;
}

/** How a transaction ended, as far as its producer knows. */
export type Outcome =
  /** Nobody has asked for its commit: nothing of it may ever count. */
  | "open"
  /** Its commit was asked for and never answered: all of it counts, or nothing. */
  | "committing"
  | "committed"
  | "aborted";

export class SimulatedTransaction {
  outcome: Outcome = "open";
  /** In the order in which they were sent. */
  readonly written = new Map<PartitionName, Written[]>();
  /** Whether it has committed its own number as an offset. */
  hasOffset = false;

  constructor(
    /** Transactions of the same transactional id are in the order of their numbers. */
    readonly number: number,
    readonly transactionalId: string,
  ) {}

  /** A record of this transaction that nobody else writes. */
  write(partition: PartitionName): Written {
    const written = this.written.get(partition) ?? [];
    this.written.set(partition, written);
    const record: Written = {
      value: `${this.transactionalId}/${this.number}/${written.length}`,
      offset: null,
    };
    written.push(record);
    return record;
  }
}

export class History {
  readonly transactions: SimulatedTransaction[] = [];
  /** Who was told to be which producer in which epoch. */
  private readonly producers = new Map<string, object>();

  begin(transactionalId: string): SimulatedTransaction {
    const transaction = new SimulatedTransaction(this.transactions.length, transactionalId);
    this.transactions.push(transaction);
    return transaction;
  }

  /** Notes that `instance` was told to be this producer. Returns false where somebody else was. */
  claim(producerId: number, producerEpoch: number, instance: object): boolean {
    const key = `${producerId}/${producerEpoch}`;
    const known = this.producers.get(key) ?? instance;
    this.producers.set(key, known);
    return known === instance;
  }
}
