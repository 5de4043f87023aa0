/**
 * The interface between the runtime and a coordinator, which is a state machine over one
 * partition's records.
 *
 * A command reads the state and returns records. Replaying those records changes the state, in the
 * same way now and after a restart.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Random } from "../../lib/random.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import type { CoordinatorTimers } from "./timers.ts";
import type { OnCommitted } from "./deferred_responses.ts";
import type { StateBudget, StateUsage } from "./state_budget.ts";

/** The result of a command. */
export interface CoordinatorResult<T, R = void> {
  /** Replayed immediately and appended atomically. */
  readonly records: readonly T[];
  /** Sent once these records and all earlier ones are committed. */
  readonly response: R;
  /**
   * Called with null once the records are committed, or with the error if the write fails. It is
   * for commands that respond through a callback.
   */
  readonly onCommitted?: (error: KafkaError | null) => void;
  /**
   * Allows the records to be split across batches. Set it if they are independent, such as expired
   * offsets.
   */
  readonly nonAtomic?: true;
  /**
   * Marks a response that needs no durability, such as a heartbeat's. If there are no records, it
   * is sent without waiting for earlier commits.
   */
  readonly ephemeral?: true;
  /**
   * If there are no records, the response depends only on the earlier records below this offset.
   * It does not wait for later ones if those are committed.
   */
  readonly dependsBelow?: number;
}

/** The services that the runtime provides to a shard. */
export interface ShardContext<T> {
  /** The shard's partition of the coordinator's topic. */
  readonly partition: number;
  readonly leaderEpoch: number;
  /** Returns the current cluster metadata. */
  readonly image: () => MetadataImage;
  /** Returns Unix time in milliseconds. */
  readonly now: () => number;
  /** See `expiryTime`. */
  readonly earliest?: () => number;
  /** Returns monotonic time in milliseconds, for intervals that a clock step must not change. */
  readonly monotonic: () => number;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly timers: CoordinatorTimers<T>;
  /** For commands that have effects before their records are written. */
  readonly budget?: Pick<StateBudget<T>, "admitNewId" | "admitGrowth">;
  /**
   * Calls `done` with null once all records so far are committed. The error is REQUEST_TIMED_OUT on
   * a timeout, and NOT_COORDINATOR if the shard is unloaded or the broker is isolated.
   */
  readonly whenCommitted: (done: OnCommitted) => void;
  /**
   * Writes many independent records in chunks. Each chunk is replayed before the next is requested,
   * and other commands may run in between. Nothing waits for the commit, and failures are only
   * logged.
   */
  readonly writeInBackground: (parts: Iterable<readonly T[]>) => void;
}

/** The state machine of one partition. */
export interface CoordinatorShard<T> {
  /** If absent, the state is not limited. */
  readonly usage?: StateUsage<T>;

  /**
   * Applies the record at `offset`. `producerId` identifies its transaction, or is -1. Inconsistent
   * records must be skipped, because they stay in the log and would fail every load.
   */
  replay(record: T, offset: number, producerId: number): void;

  /** Applies a producer's transaction marker. */
  replayEndTransaction(producerId: number, committed: boolean): void;

  /** Called after the log is replayed, before any command or timer runs. */
  onLoaded(): void;

  /** Called when the state is discarded. Held requests must fail with `error`. */
  onUnloaded(error: KafkaError): void;

  /** Called repeatedly while the node is isolated. Held requests must fail, but the state must stay. */
  onIsolated?(error: KafkaError): void;

  /** Called when the cluster metadata changes. */
  onImage(image: MetadataImage, changes: ImageChanges): void;
}

export const NO_PRODUCER_ID = -1;

export interface ProducerIdAndEpoch {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** A commit or abort marker (WriteTxnMarkers, 27). */
export interface TransactionMarker extends ProducerIdAndEpoch {
  readonly committed: boolean;
  readonly coordinatorEpoch: number;
  /** The client's transaction version, which determines how epochs are validated. */
  readonly transactionVersion: number;
}
