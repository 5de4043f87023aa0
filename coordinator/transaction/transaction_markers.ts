/**
 * Writes a transaction's commit or abort markers (`TransactionMarkerChannelManager`), retrying
 * indefinitely until every partition has its marker or is deleted.
 */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { ErrorCode, type ErrorName, errorName } from "../../protocol/errors.ts";
import type { TransactionMarker } from "../runtime/shard.ts";
import {
  partitionsByTopic,
  type TopicPartitions,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";

const { INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED } = ErrorCode;

/** The backoff before retrying failed partitions, in milliseconds. */
const RETRY_MS = 100;

/** A marker and its target partitions, as in WriteTxnMarkers (27). */
export interface AddressedMarker extends TransactionMarker {
  readonly partitions: TopicPartitions;
}

/** The result of writing a marker to one partition. */
export interface MarkerResult {
  readonly topic: string;
  readonly partition: number;
  readonly errorCode: number;
}

/** Writes a marker to the partitions' leaders. Never rejects. */
export type WriteMarker = (marker: AddressedMarker) => Promise<readonly MarkerResult[]>;

/** The results that need no retry: the partition has the marker or does not support markers. */
const DONE: ReadonlySet<ErrorName> = new Set([
  "NONE",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
  "UNSUPPORTED_VERSION",
]);

export interface MarkerSenderOptions {
  readonly write: WriteMarker;
  readonly exists: (topic: string, partition: number) => boolean;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class MarkerSender {
  private closed = false;

  constructor(private readonly options: MarkerSenderOptions) {}

  /**
   * Writes the markers of a prepared transaction. Resolves to true once all are written, or to
   * false if the send is canceled or the coordinator is fenced.
   * @param onNewerEpoch Called for a partition that is skipped, because the producer has written to
   * it in a later epoch than the coordinator knows.
   */
  async send(
    transactionalId: string,
    prepared: TransactionMetadata,
    coordinatorEpoch: number,
    shouldContinue: () => boolean,
    onNewerEpoch: (result: MarkerResult) => void = () => {},
  ): Promise<boolean> {
    const { producerId, producerEpoch, status, clientVersion } = prepared;
    let partitions = this.existingPartitions(prepared.partitions);
    while (partitions.size > 0) {
      const results = await this.options.write({
        producerId,
        producerEpoch,
        committed: status === TransactionStatus.PREPARE_COMMIT,
        coordinatorEpoch,
        transactionVersion: clientVersion,
        partitions,
      });
      if (this.closed || !shouldContinue()) return false;
      const failed = results.filter(({ errorCode }) => !DONE.has(errorName(errorCode)));
      const fenced = failed.find(({ errorCode }) => errorCode === TRANSACTION_COORDINATOR_FENCED);
      if (fenced !== undefined) {
        this.options.logger.warn(
          "canceled sending transaction markers: the coordinator is fenced",
          {
            transactionalId,
            partition: `${fenced.topic}-${fenced.partition}`,
          },
        );
        return false;
      }
      const isAhead = ({ errorCode }: MarkerResult) => errorCode === INVALID_PRODUCER_EPOCH;
      failed.filter(isAhead).forEach(onNewerEpoch);
      partitions = this.existingPartitions(
        partitionsByTopic(failed.filter((each) => !isAhead(each))),
      );
      if (partitions.size === 0) break;
      await sleep(this.options.clock, RETRY_MS);
      if (this.closed || !shouldContinue()) return false;
    }
    return true;
  }

  private existingPartitions(partitions: TopicPartitions): TopicPartitions {
    const { exists } = this.options;
    const found = new Map<string, Set<number>>();
    for (const [topic, indexes] of partitions) {
      const present = new Set([...indexes].filter((index) => exists(topic, index)));
      if (present.size > 0) found.set(topic, present);
    }
    return found;
  }

  close(): void {
    this.closed = true;
  }
}
