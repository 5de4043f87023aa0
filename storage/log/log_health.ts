/**
 * Tracks whether a log is online. A disk error takes it offline. Corrupt records do not, and
 * neither does running out of file descriptors, which is transient and unrelated to the disk.
 */
import { isOutOfDescriptors } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { DecompressError } from "../../protocol/records/compression/compression.ts";
import { InvalidRecordError } from "../../protocol/records/record_cursor.ts";

/** The errors that reading corrupt records can throw. */
const CORRUPTION_ERRORS = [CorruptBatchError, DecompressError, InvalidRecordError];

export interface GuardedLog {
  readonly name: string;
  /** Closes all files. Called once when the log goes offline. */
  abandon(): void;
}

export class LogHealth<Log extends GuardedLog> {
  private failure: Error | null = null;

  /** @param onFailure Called after one of the log's own disk operations has taken it offline. */
  constructor(
    private readonly log: Log,
    private readonly onFailure: (log: Log, error: Error) => void,
  ) {}

  get isOffline(): boolean {
    return this.failure !== null;
  }

  /** Throws KAFKA_STORAGE_ERROR if the log is offline. */
  requireOnline(): void {
    if (this.failure === null) return;
    throw new KafkaError(
      "KAFKA_STORAGE_ERROR",
      `The log of ${this.log.name} is offline: ${this.failure.message}`,
    );
  }

  /** Runs a disk operation and converts any failure to a `KafkaError`. */
  guard<T>(run: () => T): T {
    this.requireOnline();
    try {
      return run();
    } catch (error) {
      return this.rethrow(error);
    }
  }

  /** Like `guard`, for a disk operation that runs off the event loop. */
  async guardAsync(work: Promise<void>): Promise<void> {
    await work.catch((error) => this.rethrow(error));
    this.requireOnline(); // The log directory may have failed in the meantime.
  }

  /** Rethrows an error as a `KafkaError`, and takes the log offline if it is a disk error. */
  private rethrow(error: unknown): never {
    if (error instanceof KafkaError) throw error;
    if (CORRUPTION_ERRORS.some((errorClass) => error instanceof errorClass)) {
      throw new KafkaError("CORRUPT_MESSAGE", `${this.log.name}: ${(error as Error).message}`);
    }
    if (isOutOfDescriptors(error)) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `${this.log.name} is temporarily unavailable: too many open files. Raise the file ` +
          "descriptor limit (ulimit -n).",
      );
    }
    this.fail(error);
    this.requireOnline();
    throw error;
  }

  /**
   * Takes the log offline after a disk error. Ignores a `KafkaError`, which the log threw on
   * purpose, and file descriptor exhaustion, which the caller retries.
   */
  fail(error: unknown): void {
    if (this.failure !== null || isOutOfDescriptors(error) || error instanceof KafkaError) return;
    const failure = error instanceof Error ? error : new Error(String(error));
    this.takeOffline(failure);
    this.onFailure(this.log, failure);
  }

  takeOffline(failure: Error): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.log.abandon();
  }
}
