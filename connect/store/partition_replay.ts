/** Builds state from one partition of a compacted topic, and brings it up to date on demand. */
import type { ClusterClient } from "../../client/cluster.ts";
import { EpochRanges } from "../../client/consumer/epoch_ranges.ts";
import { fetchBatches } from "../../client/consumer/fetch.ts";
import { decodeRecords, EARLIEST, LATEST, listOffset } from "../../client/consumer/reader.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { sleep } from "../../lib/async/clock.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { UnreadableRecordError } from "./versioned_json.ts";

/** An older state is rebuilt, because compaction may have removed tombstones that it has not seen. */
const STATE_AGE_MS_MAX = 60 * 60 * 1000;
const READ_MS_MAX = 30_000;
const FETCH_WAIT_MS = 250;
/** A response is applied without yielding, also on a broker's event loop. */
const FETCH_BYTES_MAX = 128 * 1024;

export interface Fold {
  /** Throws `UnreadableRecordError`. */
  apply(record: TextRecord, offset: number): void;
}

export interface ReplayOptions {
  readonly cluster: ClusterClient;
  readonly logger: LogOutput;
  readonly topic: string;
  readonly partition: number;
}

interface Progress<S> {
  readonly state: S;
  readonly topicId: string;
  readonly epochs: EpochRanges;
  /** The partition's epoch at the last read. */
  leaderEpoch?: number;
  position: number;
  readAtMs: number;
}

const decoder = new TextDecoder();

export class PartitionReplay<S extends Fold> {
  private progress: Progress<S> | null = null;
  private readonly reads = new SerialQueue();
  /** The read that has not started yet. Callers share it, so a hung broker cannot make the queue grow. */
  private nextRead: Promise<S> | null = null;

  constructor(private readonly options: ReplayOptions, private readonly createState: () => S) {}

  /** The state as of the last read, if any. */
  get lastState(): S | undefined {
    return this.progress?.state;
  }

  /**
   * Returns the state after all records that were written before the call. It waits for open
   * transactions to end, and skips aborted ones. Throws `KafkaError` and `ConnectionError`.
   */
  read(): Promise<S> {
    return this.nextRead ??= this.reads.run(async () => {
      this.nextRead = null;
      const { cluster, topic, partition } = this.options;
      const deadlineMs = cluster.clock.monotonic() + READ_MS_MAX;
      const end = await listOffset(cluster, topic, partition, LATEST);
      const progress = this.progress = await this.resume(end);
      while (progress.position < end) {
        if (cluster.clock.monotonic() > deadlineMs) {
          throw new KafkaError("REQUEST_TIMED_OUT", `Timed out reading ${topic}-${partition}`);
        }
        await this.readNext(progress);
        if (progress.position < end) await sleep(cluster.clock, 0);
      }
      progress.readAtMs = cluster.clock.monotonic();
      return progress.state;
    });
  }

  private async resume(end: number): Promise<Progress<S>> {
    const { progress, options: { cluster, logger, topic, partition } } = this;
    const { topicId, partitions } = await cluster.withRetries(() => cluster.topic(topic));
    const leaderEpoch = partitions.find((each) => each.partitionIndex === partition)?.leaderEpoch;
    const nowMs = cluster.clock.monotonic();
    if (progress !== null && nowMs - progress.readAtMs < STATE_AGE_MS_MAX) {
      try {
        if (progress.topicId === topicId && progress.position <= end) {
          // A new leader may have other records, even if its log has the same length.
          if (progress.position < end || progress.leaderEpoch !== leaderEpoch) {
            await this.readNext(progress, 0);
          }
          return { ...progress, leaderEpoch };
        }
      } catch (error) {
        if (codeOf(error) !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error;
      }
      logger.warn("reloading a partition whose position is out of range", { topic, partition });
    }
    const epochs = new EpochRanges();
    const position = end === 0 ? 0 : await listOffset(cluster, topic, partition, EARLIEST);
    return { state: this.createState(), topicId, epochs, leaderEpoch, position, readAtMs: nowMs };
  }

  private async readNext(progress: Progress<S>, maxWaitMs = FETCH_WAIT_MS): Promise<void> {
    const { cluster, logger, topic, partition } = this.options;
    const offsets = new Map([[partition, progress.position]]);
    const fetched = await cluster.withRetries(() =>
      fetchBatches(cluster, topic, offsets, {
        isolation: "committed",
        maxWaitMs,
        epochs: progress.epochs,
        bytesMax: FETCH_BYTES_MAX,
      })
    ).catch((error) => {
      // The position may be out of range, so the next read starts over.
      this.progress = null;
      throw error;
    });
    const { records, nextOffset } = await decodeRecords(fetched.get(partition)!, progress.position);
    for (const { offset, key, value } of records) {
      if (key === null) continue;
      try {
        const record = { key: decoder.decode(key), value: value && decoder.decode(value) };
        progress.state.apply(record, offset);
      } catch (error) {
        if (!(error instanceof UnreadableRecordError)) throw error;
        logger.warn("skipping unreadable record", {
          topic,
          partition,
          offset,
          error: error.message,
        });
      }
    }
    progress.position = nextOffset;
  }
}
