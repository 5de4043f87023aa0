/**
 * The transaction coordinator: the transactional ids on the partitions of `__transaction_state` that
 * this node leads.
 */
import { TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";
import type { ImageChanges } from "../../cluster/image/apply.ts";
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, pause } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Pacer } from "../../lib/async/pacer.ts";
import type { Random } from "../../lib/random.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { ledLog } from "../runtime/coordinator_log.ts";
import { CoordinatorRuntime } from "../runtime/coordinator_runtime.ts";
import type { CoordinatorResult, ProducerIdAndEpoch } from "../runtime/shard.ts";
import { toldAs } from "../runtime/told_error.ts";
import { MarkerSender, type WriteMarker } from "./transaction_markers.ts";
import type { TopicPartitions, TransactionMetadata } from "./transaction_metadata.ts";
import { transactionFormat, type TransactionRecord } from "./transaction_record.ts";
import { TransactionSettings } from "./transaction_settings.ts";
import {
  type DescribedTransaction,
  type EndRequest,
  type InitRequest,
  type ListedTransaction,
  type MaybeProducer,
  type TransactionFilter,
  TransactionShard,
} from "./transaction_shard.ts";
import { NEEDS_PRODUCER_ID } from "./transitions.ts";

export { TRANSACTION_STATE_TOPIC };

/** With too few replicas in sync, a transaction's end is noted later: tried again after so many milliseconds. */
const COMPLETE_RETRY_MS = 500;

/** The shard may go on: replicas are missing, or this node was cut off for a moment. */
const PASSING: ReadonlySet<string> = new Set(["COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR"]);

export interface TransactionCoordinatorOptions {
  readonly config: BrokerConfig;
  readonly replicas: ReplicaManager;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly pacer: Pacer;
  /** Runs something in a later turn of the event loop. */
  readonly defer: (run: () => void) => void;
  /** A producer id that nobody else gets. */
  readonly newProducerId: () => Promise<number>;
  readonly writeMarker: WriteMarker;
}

function asTold(error: unknown): unknown {
  return error instanceof KafkaError ? toldAs(error) : error;
}

export class TransactionCoordinator {
  readonly settings: TransactionSettings;
  private readonly runtime: CoordinatorRuntime<TransactionRecord, TransactionShard>;
  private readonly sender: MarkerSender;

  constructor(private readonly options: TransactionCoordinatorOptions) {
    const { config, replicas, image, clock, logger, writeMarker } = options;
    this.settings = new TransactionSettings(config, image);
    this.sender = new MarkerSender({
      write: writeMarker,
      exists: (topic, partition) => partitionOf(image(), topic, partition) !== undefined,
      clock,
      logger,
    });
    this.runtime = new CoordinatorRuntime<TransactionRecord, TransactionShard>({
      ...options,
      topic: TRANSACTION_STATE_TOPIC,
      ledLog: (partition) => ledLog(replicas.find(TRANSACTION_STATE_TOPIC, partition)),
      format: transactionFormat,
      makeShard: (context) =>
        new TransactionShard(context, {
          settings: this.settings,
          onPrepared: (shard, id, decided) => this.inBackground(this.finish(shard, id, decided)),
          onTimedOut: (id, known) => this.inBackground(this.abort(id, known)),
        }),
      appendLingerMs: () => 0,
      compression: () => Compression.NONE,
      commitTimeoutMs: () => config.number("request.timeout.ms"),
      loadBufferBytes: () => config.number("transaction.state.log.load.buffer.size"),
    });
  }

  /** The partition of `__transaction_state` that an id lives in; undefined while there is none. */
  partitionOf(transactionalId: string): number | undefined {
    return this.runtime.partitionOf(transactionalId);
  }

  start(): void {
    this.runtime.start();
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    this.runtime.onImage(image, changes);
  }

  /** What nobody waits for: where the shard is given up meanwhile, the next one begins it anew. */
  private inBackground(work: Promise<void>): void {
    work.catch((error) => {
      const isUnloaded = error instanceof KafkaError && error.errorName === "NOT_COORDINATOR";
      if (isUnloaded) return;
      this.options.logger.warn("work on a transaction failed", { error: String(error) });
    });
  }

  /** Has the markers of a decided transaction written, and notes that it is complete. */
  private async finish(
    shard: TransactionShard,
    transactionalId: string,
    decided: TransactionMetadata,
  ): Promise<void> {
    const isWanted = () => shard.isDecided(transactionalId, decided);
    const isWritten = await this.sender.send(
      transactionalId,
      decided,
      shard.coordinatorEpoch,
      isWanted,
    );
    if (!isWritten) return;
    while (isWanted()) {
      try {
        await this.write(transactionalId, (shard) => shard.complete(transactionalId, decided));
      } catch (error) {
        const isPassing = error instanceof KafkaError && PASSING.has(error.errorName);
        if (!isPassing || !isWanted()) throw error;
        await pause(this.options.clock, COMPLETE_RETRY_MS);
      }
    }
  }

  /** Ends a transaction whose time is over. */
  private async abort(transactionalId: string, known: TransactionMetadata): Promise<void> {
    await this.withProducerId((newProducerId) =>
      this.write(
        transactionalId,
        (shard) => shard.abortTimedOut(transactionalId, known, newProducerId),
      )
    );
  }

  /** Runs a command, a second time with another producer id where it needs one. */
  private async withProducerId<R>(
    run: (newProducerId: number | null) => Promise<R | typeof NEEDS_PRODUCER_ID>,
  ): Promise<R> {
    const first = await run(null);
    if (first !== NEEDS_PRODUCER_ID) return first;
    const second = await run(await this.options.newProducerId());
    if (second !== NEEDS_PRODUCER_ID) return second;
    throw new Error("A command asks for a second producer id");
  }

  private async write<R>(
    transactionalId: string,
    command: (shard: TransactionShard) => CoordinatorResult<TransactionRecord, R>,
  ): Promise<R> {
    try {
      return await this.runtime.write(transactionalId, command);
    } catch (error) {
      throw asTold(error);
    }
  }

  private async read<R>(
    transactionalId: string,
    question: (shard: TransactionShard) => R,
  ): Promise<R> {
    try {
      return await this.runtime.read(transactionalId, question);
    } catch (error) {
      throw asTold(error);
    }
  }

  /**
   * InitProducerId (22): the next epoch of the producer with this id; what an earlier one left open is
   * aborted. Throws `KafkaError`.
   */
  async initProducer(transactionalId: string, request: InitRequest): Promise<ProducerIdAndEpoch> {
    const answer = await this.withProducerId((newProducerId) =>
      this.write(
        transactionalId,
        (shard) => shard.initProducer(transactionalId, request, newProducerId),
      )
    );
    if (answer === "aborted") throw new KafkaError("CONCURRENT_TRANSACTIONS");
    return answer;
  }

  /** AddPartitionsToTxn (24), AddOffsetsToTxn (25). Throws `KafkaError`. */
  async addPartitions(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    partitions: TopicPartitions,
    clientVersion: number,
  ): Promise<void> {
    await this.write(
      transactionalId,
      (shard) => shard.addPartitions(transactionalId, producer, partitions, clientVersion),
    );
  }

  /** The partitions of the producer's open transaction. Throws `KafkaError` where it has none. */
  verifyPartitions(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
  ): Promise<TopicPartitions> {
    return this.read(
      transactionalId,
      (shard) => shard.verifyPartitions(transactionalId, producer),
    );
  }

  /**
   * EndTxn (26): fulfils once the decision is certain, with what the producer goes on as; its markers
   * follow. Throws `KafkaError`.
   */
  endTransaction(transactionalId: string, request: EndRequest): Promise<ProducerIdAndEpoch> {
    return this.withProducerId((newProducerId): Promise<MaybeProducer> =>
      this.write(
        transactionalId,
        (shard) => shard.endTransaction(transactionalId, request, newProducerId),
      )
    );
  }

  /** ListTransactions (66): those of this node. Throws COORDINATOR_LOAD_IN_PROGRESS. */
  async list(filter: TransactionFilter): Promise<ListedTransaction[]> {
    return (await this.runtime.readAll((shard) => shard.list(filter))).flat();
  }

  /** DescribeTransactions (65): one transactional id, or why it cannot be described. */
  async describe(transactionalId: string): Promise<DescribedTransaction> {
    try {
      return await this.read(transactionalId, (shard) => shard.describe(transactionalId));
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { errorCode: ErrorCode[error.errorName], transactionalId };
    }
  }

  /** Stops in order: what was recorded is appended. */
  async close(): Promise<void> {
    this.sender.close();
    await this.runtime.close();
  }

  /** Lets go of everything at once, as a crash would. */
  abandon(): void {
    this.sender.close();
    this.runtime.abandon();
  }
}
