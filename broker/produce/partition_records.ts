/** The partitions of a Produce request, as the checks before the append see them. */
import type { KafkaError } from "../../protocol/errors.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";

/** One partition of the request, and what is wrong with it before its log is asked. */
export interface PartitionRecords {
  /** As the image knows it, or undefined. */
  readonly topic: string | undefined;
  readonly topicId: string;
  readonly index: number;
  /** Valid as long as the request's frame is: see `keepRecords`. */
  records: Uint8Array;
  /** Whether they would have to belong to a producer's transaction. */
  readonly isTransactional: boolean;
  /** An error code; NONE where the log is asked. */
  readonly refusal: number;
}

/** What is found out about one partition's records before they are appended. */
export type Verification =
  | { readonly guard: VerificationGuard | null }
  /** What the log would say if it looked at that itself. */
  | { readonly error: KafkaError }
  | { readonly refusal: number; readonly message: string | null };

export type Verifications = ReadonlyMap<PartitionRecords, Verification>;
