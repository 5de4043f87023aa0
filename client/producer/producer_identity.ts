/** The producer ID, epoch and sequence numbers by which brokers detect duplicate batches. */
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { incrementSequence } from "../../protocol/records/batch.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

const TRANSACTION_TIMEOUT_MS = 60_000;

/** The maximum number of idle identities in the pool. */
const IDLE_MAX = 32;

/** An identity that has written to this many partitions is not reused. */
const PARTITIONS_MAX = 1_000;

export class ProducerIdentity {
  private readonly sequences = new Map<string, number>();
  /**
   * Set if the outcome of a batch is unknown, because the next sequence number is then unknown too.
   */
  isInvalid = false;

  constructor(readonly producerId: number, readonly producerEpoch: number) {}

  /** Requests a new producer ID. Throws `KafkaError`. */
  static create(cluster: ClusterClient): Promise<ProducerIdentity> {
    return cluster.withRetries(async () => {
      const response = await cluster.request(InitProducerId, {
        transactionalId: null,
        transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      });
      requireNoError(response.errorCode);
      return new ProducerIdentity(response.producerId, response.producerEpoch);
    });
  }

  /** Returns the next sequence number for a partition. Rejected records do not consume one. */
  sequence(topic: string, partition: number): number {
    return this.sequences.get(`${topic}-${partition}`) ?? 0;
  }

  advanceSequence(topic: string, partition: number, count: number): void {
    const next = incrementSequence(this.sequence(topic, partition), count);
    this.sequences.set(`${topic}-${partition}`, next);
  }

  get shouldRetire(): boolean {
    return this.isInvalid || this.sequences.size >= PARTITIONS_MAX;
  }
}

/**
 * A pool of producer IDs. A broker retains each ID's state for a day, so thousands of short-lived
 * producers must not each get a new one.
 */
export class ProducerIdentities {
  private readonly idle: ProducerIdentity[] = [];

  constructor(private readonly cluster: ClusterClient) {}

  /** Returns an identity for exclusive use until it is released. */
  async acquire(): Promise<ProducerIdentity> {
    return this.idle.pop() ?? await ProducerIdentity.create(this.cluster);
  }

  clear(): void {
    this.idle.length = 0;
  }

  release(identity: ProducerIdentity): void {
    if (!identity.shouldRetire && this.idle.length < IDLE_MAX) this.idle.push(identity);
  }
}
