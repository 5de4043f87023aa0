/**
 * Tracks whether a log is online. A disk error takes it offline. Corrupt records do not, and
 * neither does running out of file descriptors or disk space, which is transient.
 */
import { isOutOfDescriptors, isOutOfSpace } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { DecompressError } from "../../protocol/records/compression/compression.ts";
import { InvalidRecordError } from "../../protocol/records/record_cursor.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";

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
    private readonly failsOnFullDisk = false,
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
    // Clients refresh their metadata and retry, whereas CORRUPT_MESSAGE stops a consumer.
    if (error instanceof DamagedReadError && !error.isLost) {
      const message = `${this.log.name} is being repaired: ${error.message}`;
      throw new KafkaError("KAFKA_STORAGE_ERROR", message);
    }
    if (CORRUPTION_ERRORS.some((errorClass) => error instanceof errorClass)) {
      throw new KafkaError("CORRUPT_MESSAGE", `${this.log.name}: ${(error as Error).message}`);
    }
    if (this.awaitsSpace(error)) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `${this.log.name} is temporarily unavailable: its disk is full. Delete topics, lower ` +
          "their retention or add disk space.",
      );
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
   * purpose, exhausted resources, which the caller retries, and damage, which is being repaired.
   */
  fail(error: unknown): void {
    if (this.failure !== null || isOutOfDescriptors(error) || error instanceof KafkaError) return;
    if (error instanceof DamagedReadError || this.awaitsSpace(error)) return;
    const failure = error instanceof Error ? error : new Error(String(error));
    this.takeOffline(failure);
    this.onFailure(this.log, failure);
  }

  private awaitsSpace(error: unknown): boolean {
    return isOutOfSpace(error) && !this.failsOnFullDisk;
  }

  takeOffline(failure: Error): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.log.abandon();
  }
}
