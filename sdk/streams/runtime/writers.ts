/** Writes a commit to Kafka, exactly once or at least once. */
import {
  commitOffsets,
  type OffsetAndMetadata,
  partitionName,
} from "../../../client/admin/group_offsets.ts";
import { type ClusterClient, isRetriableError, requireNoError } from "../../../client/cluster.ts";
import { sendHeartbeat } from "../../../client/consumer/classic_member.ts";
import type { GroupMetadata } from "../../../client/consumer/consumer.ts";
import { BatchWriter } from "../../../client/producer/batch_writer.ts";
import { ProducerIdentity } from "../../../client/producer/producer_identity.ts";
import { type ProducerRecord, RecordRouter } from "../../../client/producer/record_router.ts";
import {
  TransactionalProducer,
  TransactionError,
} from "../../../client/producer/transactional_producer.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../../protocol/errors.ts";
import type { CompressionId } from "../../../protocol/records/compression/codecs.ts";
import type { Positions } from "../model/stores.ts";
import { TransactionTimeout } from "./transaction_timeout.ts";

export interface Commit {
  readonly output: readonly ProducerRecord[];
  readonly changes: readonly ProducerRecord[];
  /** Returns the input offsets, given the offset after the last change in each changelog partition. */
  readonly offsets: (written: Positions) => readonly OffsetAndMetadata[];
  /** The estimated size of the records. */
  readonly bytes: number;
  readonly group: Required<GroupMetadata>;
}

export interface Writer {
  /** False at first, and after `write` has failed. */
  readonly isConnected: boolean;
  /** Gets a new producer. An earlier transaction is complete afterward, one way or the other. */
  connect(): Promise<void>;
  /** Returns the offset after the last record in each partition. */
  write(commit: Commit): Promise<Positions>;
  /** Whether the `write` that threw this error may have committed its offsets nevertheless. */
  mayHaveCommitted(error: unknown): boolean;
  /** Ends the transaction of a failed `write`, so that consumers do not wait for its timeout. */
  abort(): Promise<void>;
}

export class ExactlyOnceWriter implements Writer {
  isConnected = false;
  private producer: TransactionalProducer | null = null;
  private readonly timeout = new TransactionTimeout();
  private producerTimeoutMs = this.timeout.forSize(0);

  constructor(
    private readonly cluster: ClusterClient,
    private readonly transactionalId: string,
    private readonly compression: CompressionId,
  ) {}

  async connect(): Promise<void> {
    this.producer = await TransactionalProducer.create(this.cluster, {
      transactionalId: this.transactionalId,
      transactionTimeoutMs: this.producerTimeoutMs,
      compressionOf: () => this.compression,
      compressesOversized: true,
    });
    this.isConnected = true;
  }

  async write({ output, changes, offsets, bytes, group }: Commit): Promise<Positions> {
    const { clock } = this.cluster;
    const timeoutMs = this.timeout.forSize(bytes);
    const startMs = clock.monotonic();
    try {
      if (timeoutMs !== this.producerTimeoutMs) {
        this.producerTimeoutMs = timeoutMs;
        await this.connect();
      }
      const producer = this.producer!;
      const positions = await producer.send(output.concat(changes));
      // The offsets come last. A new owner that has seen them stable then finds all changes below the high watermark.
      await producer.sendOffsets(offsets(positions), group);
      await producer.commit();
      this.timeout.succeeded(bytes, clock.monotonic() - startMs);
      return positions;
    } catch (error) {
      this.isConnected = false;
      this.timeout.failed(bytes, clock.monotonic() - startMs);
      throw error;
    }
  }

  mayHaveCommitted(error: unknown): boolean {
    return error instanceof TransactionError && error.kind === "unknown";
  }

  async abort(): Promise<void> {
    if (!this.isConnected && this.producer !== null) await this.connect();
  }
}

export class AtLeastOnceWriter implements Writer {
  private identity: ProducerIdentity | null = null;
  private readonly router: RecordRouter;

  constructor(
    private readonly cluster: ClusterClient,
    private readonly compression: CompressionId,
  ) {
    this.router = new RecordRouter(cluster);
  }

  get isConnected(): boolean {
    return this.identity !== null;
  }

  async connect(): Promise<void> {
    this.identity = await ProducerIdentity.create(this.cluster);
  }

  async write({ output, changes, offsets, group }: Commit): Promise<Positions> {
    try {
      // The output comes first: state can record that a result was emitted, such as the deletion of a closed window.
      const outputEnds = await this.send(output);
      if (changes.length > 0) await this.requireMembership(group);
      const positions = await this.send(changes);
      const [failed] = await commitOffsets(
        this.cluster,
        group.groupId,
        offsets(positions),
        group.member,
      );
      if (failed !== undefined) {
        requireNoError(
          failed.errorCode,
          `topic ${failed.topic}: ${errorMessage(failed.errorCode)}`,
        );
      }
      return new Map([...outputEnds, ...positions]);
    } catch (error) {
      this.identity = null;
      throw error;
    }
  }

  /** Nothing fences a zombie's writes, which would replace the new owner's state. This check makes them unlikely. */
  private requireMembership({ groupId, member }: Commit["group"]): Promise<void> {
    return this.cluster.withRetries(async () => {
      const { errorCode } = await sendHeartbeat(
        this.cluster,
        groupId,
        member.memberId,
        member.epoch,
      );
      if (errorCode !== ErrorCode.REBALANCE_IN_PROGRESS) requireNoError(errorCode);
    });
  }

  private async send(records: readonly ProducerRecord[]): Promise<Positions> {
    const positions = new Map<string, number>();
    const rejected = (_: ProducerRecord, error: KafkaError) => {
      throw error;
    };
    const routed = await this.router.route(records, rejected);
    // No write may still be in flight when the tasks are restored after a failure.
    const results = await Promise.allSettled(routed.map(async ({ topic, partition, batches }) => {
      const name = partitionName(topic, partition);
      const writer = new BatchWriter({
        cluster: this.cluster,
        topic,
        identity: this.identity!,
        compression: this.compression,
        compressesOversized: true,
      });
      const written = (batch: readonly ProducerRecord[], baseOffset: number) =>
        void positions.set(name, baseOffset + batch.length);
      try {
        for (const batch of batches) await writer.write(partition, batch, { written, rejected });
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        throw new KafkaError(error.errorName, `failed to write to ${name}: ${error.message}`);
      }
    }));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    return positions;
  }

  mayHaveCommitted(error: unknown): boolean {
    return isRetriableError(error);
  }

  abort(): Promise<void> {
    return Promise.resolve();
  }
}
