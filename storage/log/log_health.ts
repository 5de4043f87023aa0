/**
 * Whether a log can be used: what fails on its disk takes it offline, damaged records do not, nor does a
 * lack of descriptors, which says nothing about the disk and passes.
 */
import { isOutOfDescriptors } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { DecompressError } from "../../protocol/records/compression/compression.ts";
import { InvalidRecordError } from "../../protocol/records/record_cursor.ts";

/** What reading records throws where their bytes are damaged. */
const DAMAGE = [CorruptBatchError, DecompressError, InvalidRecordError];

export interface GuardedLog {
  readonly name: string;
  /** Gives up all files; called once when the log goes offline. */
  abandon(): void;
}

export class LogHealth<Log extends GuardedLog> {
  private failure: Error | null = null;

  /** @param onFailure Called once the log is offline, where its own work on the disk was the reason. */
  constructor(
    private readonly log: Log,
    private readonly onFailure: (log: Log, error: Error) => void,
  ) {}

  get isOffline(): boolean {
    return this.failure !== null;
  }

  /** Throws KAFKA_STORAGE_ERROR where the log is offline. */
  requireOnline(): void {
    if (this.failure === null) return;
    throw new KafkaError(
      "KAFKA_STORAGE_ERROR",
      `The log of ${this.log.name} is offline: ${this.failure.message}`,
    );
  }

  /** Runs what touches the disk. Throws `KafkaError` for whatever goes wrong. */
  guard<T>(run: () => T): T {
    this.requireOnline();
    try {
      return run();
    } catch (error) {
      return this.refuse(error);
    }
  }

  /** The same for what touches the disk off the event loop. */
  async guardLater(work: Promise<void>): Promise<void> {
    await work.catch((error) => this.refuse(error));
    this.requireOnline(); // The directory may have failed meanwhile.
  }

  /** Tells whoever wanted something of the log what has come in the way. */
  private refuse(error: unknown): never {
    if (error instanceof KafkaError) throw error;
    if (DAMAGE.some((damage) => error instanceof damage)) {
      throw new KafkaError("CORRUPT_MESSAGE", `${this.log.name}: ${(error as Error).message}`);
    }
    if (isOutOfDescriptors(error)) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `${this.log.name} cannot be used at the moment: the process has as many files and ` +
          "connections open as it may (ulimit -n)",
      );
    }
    this.fail(error);
    this.requireOnline();
    throw error;
  }

  /**
   * Takes the log offline for what has failed on its disk. A `KafkaError` is an answer of the log's own;
   * where descriptors are short, whoever wanted something is told, and tries again.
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
