/** The partitions of a Produce request, and the results of the checks that precede the append. */
import type { KafkaError } from "../../protocol/errors.ts";
import type { BatchTask } from "./pool/batch_pool.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";

/** The records for one partition of the request. */
export interface PartitionRecords {
  /** Undefined if the topic ID is unknown. */
  readonly topic: string | undefined;
  readonly topicId: string;
  readonly index: number;
  /** Valid only as long as the request frame is: see `append_in_order.ts`. */
  records: Uint8Array;
  /** Whether the batch is transactional and has a producer ID. */
  readonly isTransactional: boolean;
  /** The error code from validation, or NONE if the records may be appended. */
  readonly rejection: number;
  /** Set once the batch has been submitted to the thread pool. */
  task: BatchTask | null;
}

/** The result of verifying one partition's records before the append. */
export type Verification =
  | { readonly guard: VerificationGuard | null }
  /** Handled as if the log had thrown it. */
  | { readonly error: KafkaError }
  | { readonly rejection: number; readonly message: string | null };

export type Verifications = ReadonlyMap<PartitionRecords, Verification>;
