/** Who writes, to the brokers: an id, and a number for each batch, by which they know one that comes again. */
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { incrementSequence } from "../../protocol/records/batch.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

const TRANSACTION_TIMEOUT_MS = 60_000;

/** So many identities are kept for others to come. */
const IDLE_MAX = 32;

/** One that has written to so many partitions is not used again. */
const PARTITIONS_MAX = 1_000;

export class ProducerIdentity {
  private readonly sequences = new Map<string, number>();
  /** Set where it is not known what was written last: the next number cannot be told then. */
  isSpoilt = false;

  constructor(readonly producerId: number, readonly producerEpoch: number) {}

  /** Asks for a new one. Throws `KafkaError`. */
  static create(cluster: ClusterClient): Promise<ProducerIdentity> {
    return cluster.retrying(async () => {
      const answer = await cluster.ask(InitProducerId, {
        transactionalId: null,
        transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      });
      requireNoError(answer.errorCode);
      return new ProducerIdentity(answer.producerId, answer.producerEpoch);
    });
  }

  /** The number of the next record for a partition: one that is refused takes none. */
  sequence(topic: string, partition: number): number {
    return this.sequences.get(`${topic}-${partition}`) ?? 0;
  }

  wrote(topic: string, partition: number, count: number): void {
    const next = incrementSequence(this.sequence(topic, partition), count);
    this.sequences.set(`${topic}-${partition}`, next);
  }

  get isWorn(): boolean {
    return this.isSpoilt || this.sequences.size >= PARTITIONS_MAX;
  }
}

/**
 * Identities that are used by one writer after the other. A broker remembers each for a day, so that
 * thousands of short writes must not have one each.
 */
export class ProducerIdentities {
  private readonly idle: ProducerIdentity[] = [];

  constructor(private readonly cluster: ClusterClient) {}

  /** One that nobody else uses until it is given back. */
  async take(): Promise<ProducerIdentity> {
    return this.idle.pop() ?? await ProducerIdentity.create(this.cluster);
  }

  giveBack(identity: ProducerIdentity): void {
    if (!identity.isWorn && this.idle.length < IDLE_MAX) this.idle.push(identity);
  }
}
