/** The dependencies of a coordinator runtime: its record format, state machine and environment. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Random } from "../../lib/random.ts";
import type { Reader } from "../../protocol/codec/reader.ts";
import type { EncodedRecord, RecordSpans } from "../../protocol/coordinator_record.ts";
import type { CompressionId } from "../../protocol/records/compression/compression.ts";
import type { CoordinatorShard, ShardContext } from "./shard.ts";

/** Encodes and decodes the records of a coordinator's topic. */
export interface RecordFormat<T> {
  encode(record: T): EncodedRecord;
  /** Decodes a record from the given key and value spans of the reader's bytes. */
  decodeAt(reader: Reader, at: RecordSpans): T;
}

/** Shared by all partitions of one coordinator. */
export interface RuntimeEnvironment<T, S extends CoordinatorShard<T>> {
  readonly format: RecordFormat<T>;
  readonly createShard: (context: ShardContext<T>) => S;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly image: () => MetadataImage;
  /** Runs a callback in a later event loop iteration, after pending I/O. */
  readonly defer: (run: () => void) => void;
  /** Runs long operations incrementally. */
  readonly scheduler: Scheduler;
  /**
   * How long to accumulate records before an append, in milliseconds. 0 or less means one event
   * loop iteration.
   */
  readonly appendLingerMs: () => number;
  readonly compression: () => CompressionId;
  /** How long a response may wait for its records to be committed, in milliseconds. */
  readonly commitTimeoutMs: () => number;
  /** The read size while loading, in bytes. */
  readonly loadBufferBytes: () => number;
}
