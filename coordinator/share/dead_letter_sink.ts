/** The destination of records that a share group could not process (KIP-1191). */
import type { SharePartitionKey } from "./persister.ts";

/**
 * The cause is not stored. After a load it is "exhausted" if the delivery count has reached the
 * limit, and "rejected" otherwise.
 */
export type DeadLetterCause = "rejected" | "exhausted";

/** A range of offsets, both ends included. It may contain offsets without a record. */
export interface DeadLetterRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  readonly cause: DeadLetterCause;
}

export interface DeadLetterSink {
  /** Called for each acknowledgement and lock timeout, so it must be cheap. */
  isEnabled(groupId: string): boolean;
  /**
   * Resolves once the dead letters are durable; the range is then archived. If it rejects, the
   * share-partition logs the error and retries with backoff. It is called only on the partition's
   * leader, after the Archiving state is stored. `signal` is aborted when the share-partition is
   * unloaded, and the next load writes the range again.
   */
  write(key: SharePartitionKey, range: DeadLetterRange, signal: AbortSignal): Promise<void>;
}
