/** A partition log on an in-memory disk, with a manual clock. */
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { batchesOf, readRecords, type Record } from "../../protocol/records/read.ts";
import type { PartitionLog } from "../log/log.ts";
import type { AppendInfo, LogEnvironment } from "../log/log_environment.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { type BatchCipher, KEYLESS } from "../encryption/batch_cipher.ts";
import { DecryptedSlice } from "../encryption/decrypted_slice.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../log/log_config.ts";
import { loadLog, type LoadOptions } from "../log/log_loader.ts";
import type { LogSlice } from "../log/log_slice.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { TailCache } from "../segment/tail_cache.ts";
import { TEST_TIME_MS, textBatch } from "./batches.ts";
import { ONLY_REPLICA } from "../recovery/recovery_table.ts";

export const TEST_DIRECTORY = "/data/topic-0";
export const TEST_TOPIC_ID = "dTUmRe_tSbeOeVGLK5nQPg";

/** With this environment, a log keeps an inventory and checks its reads. Its leader epoch is 5. */
export const WITH_REPAIRS: Partial<LogEnvironment> = {
  repairs: { check() {}, leaderEpochOf: () => 5 },
};

const OPEN_FILES_MAX = 100;

const decoder = new TextDecoder();

export function bytesOf(slice: LogSlice | null): Uint8Array {
  const bytes = new Uint8Array(slice?.byteLength ?? 0);
  return bytes.subarray(0, slice?.copyTo(bytes, 0) ?? 0);
}

/** Returns the records of the complete batches in a slice. */
export function recordsIn(slice: LogSlice | null): Record[] {
  return [...batchesOf(bytesOf(slice))].flatMap((batch) => readRecords(batch));
}

/** Returns the record values in a slice as strings. */
export function valuesIn(slice: LogSlice | null): string[] {
  return recordsIn(slice).map(({ value }) => decoder.decode(value!));
}

export class TestLog {
  readonly clock = new ManualClock(TEST_TIME_MS);
  /** Messages from recovery and from later repairs. */
  readonly reports: string[] = [];
  /** The errors that took the log offline. */
  readonly failures: unknown[] = [];
  /** The number of `onDirty` calls. */
  dirtied = 0;
  readonly config: LogConfig;
  log: PartitionLog;

  constructor(
    config: Partial<LogConfig> = {},
    options: Partial<LoadOptions> = {},
    /** The disk. `crash` replaces it with a copy. */
    public files: MemoryFiles = new MemoryFiles(),
    private readonly tailBytesMax = 1 << 20,
    /** Required only for an encrypted log. */
    readonly cipher?: BatchCipher,
    private readonly overrides: Partial<LogEnvironment> = {},
  ) {
    this.config = { ...DEFAULT_LOG_CONFIG, ...config };
    this.log = this.load({ clean: true, ...options });
  }

  get environment(): LogEnvironment {
    return {
      files: this.files,
      openFiles: new OpenFiles(this.files, OPEN_FILES_MAX),
      clock: this.clock,
      random: new SeededRandom(1),
      tail: new TailCache(this.tailBytesMax),
      cipher: this.cipher,
      onDirty: () => this.dirtied++,
      onFailure: (_, error) => this.failures.push(error),
      report: (message) => void this.reports.push(message),
      ...this.overrides,
    };
  }

  private load(options: Partial<LoadOptions>): PartitionLog {
    return loadLog(this.environment, {
      ...ONLY_REPLICA,
      partition: { topic: "topic", partition: 0 },
      directory: TEST_DIRECTORY,
      topicId: TEST_TOPIC_ID,
      config: this.config,
      clean: false,
      logStartOffset: 0,
      recoveryPoint: 0,
      highWatermark: 0,
      report: (message) => void this.reports.push(message),
      ...options,
    });
  }

  /** Simulates a process crash and reloads the log, as unclean unless `options.clean` is set. */
  crash(options: Partial<LoadOptions> = {}): PartitionLog {
    this.files = this.files.copy();
    return this.log = this.load(options);
  }

  /** Closes the log cleanly and reopens it. */
  async reopen(options: Partial<LoadOptions> = {}): Promise<PartitionLog> {
    await this.log.close();
    return this.log = this.load({ clean: true, ...options });
  }

  /** Appends one batch of these values as the leader of epoch 0, and flushes. */
  append(...values: string[]): AppendInfo {
    return this.appendAt(TEST_TIME_MS, ...values);
  }

  /** Like `append`, with the given record timestamp. */
  appendAt(timestamp: number, ...values: string[]): AppendInfo {
    return this.appendBatch(textBatch(values, { timestamp }));
  }

  /** Appends a client's batch and flushes. A batch that starts a transaction is verified first. */
  appendBatch(bytes: Uint8Array, leaderEpoch = 0): AppendInfo {
    const batch = new BatchView(bytes);
    const guard = batch.isTransactional ? this.log.beginVerification(batch, true) : null;
    const info = this.log.appendAsLeader(bytes, leaderEpoch, "client", { guard, markerVersion: 0 });
    this.log.flush();
    return info;
  }

  /** Ends a producer's transaction, as its coordinator does, and flushes. */
  endTransaction(
    producerId: number,
    producerEpoch: number,
    committed: boolean,
    { markerVersion = 0, coordinatorEpoch = 0 } = {},
  ): AppendInfo {
    const timestamp = this.clock.now();
    const marker = endTxnMarkerBatch(
      { committed, coordinatorEpoch, timestamp },
      producerId,
      producerEpoch,
    );
    const transaction = { guard: null, markerVersion };
    const info = this.log.appendAsLeader(marker, 0, "coordinator", transaction);
    this.log.flush();
    return info;
  }

  read(offset: number, bytesMax = Infinity, minOneBatch = true): LogSlice | null {
    return this.log.read(offset, bytesMax, Infinity, minOneBatch);
  }

  /** Like `read`, but decrypts the slice as for a client. */
  readDecrypted(offset: number, bytesMax = Infinity): LogSlice | null {
    const slice = this.read(offset, bytesMax);
    return slice?.isEncrypted ? DecryptedSlice.of(slice, this.cipher ?? KEYLESS, Infinity) : slice;
  }

  /** Returns all records from `offset`, reading about `bytesMax` bytes at a time. */
  records(offset: number = this.log.logStartOffset, bytesMax = 1 << 20): Record[] {
    const all: Record[] = [];
    for (let at = offset;;) {
      const batches = [...batchesOf(bytesOf(this.readDecrypted(at, bytesMax)))];
      if (batches.length === 0) return all;
      const records = batches.flatMap((batch) => readRecords(batch));
      all.push(...records.filter((record) => record.offset >= at));
      at = batches.at(-1)!.nextOffset; // Compacted batches may be empty.
    }
  }

  /** Returns the values of all records from `offset`. */
  values(offset?: number): string[] {
    return this.records(offset).map(({ value }) => decoder.decode(value!));
  }

  path(name: string): string {
    return `${TEST_DIRECTORY}/${name}`;
  }

  /** The sorted names of the files in the log's directory. */
  get names(): string[] {
    return this.files.list(TEST_DIRECTORY).map(({ name }) => name).sort();
  }
}

/** Creates a log with parts of its environment replaced. */
export function logIn(environment: Partial<LogEnvironment>, config?: Partial<LogConfig>): TestLog {
  return new TestLog(config, {}, undefined, undefined, environment.cipher, environment);
}
