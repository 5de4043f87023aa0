/** What a coordinator's runtime is given: the form of its records, its state machine, the world. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Pacer } from "../../lib/async/pacer.ts";
import type { Random } from "../../lib/random.ts";
import type { Reader } from "../../protocol/codec/reader.ts";
import type { EncodedRecord, RecordSpans } from "../../protocol/coordinator_record.ts";
import type { CompressionId } from "../../protocol/records/compression/compression.ts";
import type { CoordinatorShard, ShardContext } from "./shard.ts";

/** How the records of a coordinator's topic are written and read. */
export interface RecordFormat<T> {
  encode(record: T): EncodedRecord;
  /** Reads a record whose key and value lie at these places of the reader's bytes. */
  decodeAt(reader: Reader, at: RecordSpans): T;
}

/** What the partitions of one coordinator share. */
export interface RuntimeEnvironment<T, S extends CoordinatorShard<T>> {
  readonly format: RecordFormat<T>;
  readonly makeShard: (context: ShardContext<T>) => S;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly image: () => MetadataImage;
  /** Runs something in a later turn of the event loop, after what has arrived by then. */
  readonly defer: (run: () => void) => void;
  /** Does what takes long, in steps. */
  readonly pacer: Pacer;
  /** How long records are gathered before they are appended, in milliseconds; up to 0: a turn. */
  readonly appendLingerMs: () => number;
  readonly compression: () => CompressionId;
  /** How long an answer may wait for its records to be committed, in milliseconds. */
  readonly commitTimeoutMs: () => number;
  /** How much is read at a time while loading, in bytes. */
  readonly loadBufferBytes: () => number;
}
