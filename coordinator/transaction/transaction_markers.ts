/**
 * Brings the decision of a transaction to its partitions (`TransactionMarkerChannelManager`): markers
 * are written until every partition has one or is gone, however long that takes.
 */
import { type Clock, pause } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { type ErrorName, errorName } from "../../protocol/errors.ts";
import type { TransactionMarker } from "../runtime/shard.ts";
import {
  joinPartitions,
  NO_PARTITIONS,
  type TopicPartitions,
  type TransactionMetadata,
  TransactionStatus,
} from "./transaction_metadata.ts";

/** How long is waited before the markers of partitions that failed are written again, in milliseconds. */
const RETRY_MS = 100;

/** A marker and where it is to be written, as WriteTxnMarkers (27) carries it. */
export interface AddressedMarker extends TransactionMarker {
  readonly partitions: TopicPartitions;
}

/** What became of a marker in one partition. */
export interface MarkerResult {
  readonly topic: string;
  readonly partition: number;
  readonly errorCode: number;
}

/** Writes a marker to the partitions' leaders. Never rejects. */
export type WriteMarker = (marker: AddressedMarker) => Promise<readonly MarkerResult[]>;

/** The partition needs no marker: it has it, or it takes none. */
const DONE: ReadonlySet<ErrorName> = new Set([
  "NONE",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
  "UNSUPPORTED_VERSION",
]);

/** Another producer or coordinator has taken over: nothing more is to be written. */
const FENCED: ReadonlySet<ErrorName> = new Set([
  "INVALID_PRODUCER_EPOCH",
  "TRANSACTION_COORDINATOR_FENCED",
]);

export interface MarkerSenderOptions {
  readonly write: WriteMarker;
  /** Whether a partition exists. */
  readonly exists: (topic: string, partition: number) => boolean;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class MarkerSender {
  private closed = false;

  constructor(private readonly options: MarkerSenderOptions) {}

  /**
   * Writes the markers of a decided transaction. Fulfils with true once all are written, with false
   * where it is not wanted any more or somebody else has taken over.
   */
  async send(
    transactionalId: string,
    decided: TransactionMetadata,
    coordinatorEpoch: number,
    isWanted: () => boolean,
  ): Promise<boolean> {
    const { producerId, producerEpoch, status, clientVersion } = decided;
    let partitions = this.existing(decided.partitions);
    while (partitions.size > 0) {
      const results = await this.options.write({
        producerId,
        producerEpoch,
        committed: status === TransactionStatus.PREPARE_COMMIT,
        coordinatorEpoch,
        transactionVersion: clientVersion,
        partitions,
      });
      if (this.closed || !isWanted()) return false;
      const failed = results.filter(({ errorCode }) => !DONE.has(errorName(errorCode)));
      const fenced = failed.find(({ errorCode }) => FENCED.has(errorName(errorCode)));
      if (fenced !== undefined) {
        this.options.logger.warn("markers of a transaction are given up", {
          transactionalId,
          partition: `${fenced.topic}-${fenced.partition}`,
          error: errorName(fenced.errorCode),
        });
        return false;
      }
      partitions = this.existing(failed.reduce(
        (rest, { topic, partition }) =>
          joinPartitions(rest, new Map([[topic, new Set([partition])]])),
        NO_PARTITIONS,
      ));
      if (partitions.size === 0) break;
      await pause(this.options.clock, RETRY_MS);
      if (this.closed || !isWanted()) return false;
    }
    return true;
  }

  private existing(partitions: TopicPartitions): TopicPartitions {
    const { exists } = this.options;
    const found = new Map<string, Set<number>>();
    for (const [topic, indexes] of partitions) {
      const there = new Set([...indexes].filter((index) => exists(topic, index)));
      if (there.size > 0) found.set(topic, there);
    }
    return found;
  }

  close(): void {
    this.closed = true;
  }
}
