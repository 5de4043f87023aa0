/** Reads pages of a topic's records, forward from a position or backward from the newest. */
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { partitionsUnavailableError } from "../../../../client/availability.ts";
import { type ClusterClient, isRetriableError } from "../../../../client/cluster.ts";
import type { Steps } from "../../../../lib/async/steps.ts";
import type { Unreadable } from "../../api/records.ts";
import {
  fetchFromEitherTier,
  INTERACTIVE_WAIT_MS_MAX,
} from "../../../../client/consumer/remote_fetch.ts";
import { storedBatches, type StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { getClusterState } from "../cluster_state.ts";

/**
 * The fetch size. It starts small, because a page of small records needs no more, and doubles with
 * each fetch.
 */
const CHUNK_BYTES_MIN = 64 * 1024;
const CHUNK_BYTES_MAX = 1024 * 1024;

/** The maximum size of the batches that are buffered per partition. */
const BUFFERED_BYTES_MAX = 8 * 1024 * 1024;

/** The number of offsets per backward read. The window grows if compaction has left few records. */
const WINDOW_MIN = 10;
const WINDOW_MAX = 10_000;

/** The maximum number of empty chunks read for one page. The next page continues from there. */
const EMPTY_CHUNKS_MAX = 50;

export interface FoundRecord {
  readonly partition: number;
  readonly record: StoredRecord;
}

export interface PageRequest {
  readonly topic: TopicImage;
  readonly isForward: boolean;
  /**
   * The position in each partition. A forward read starts at this offset, and a backward read at
   * the one before it.
   */
  readonly positions: ReadonlyMap<number, number>;
  readonly beginnings: ReadonlyMap<number, number>;
  readonly ends: ReadonlyMap<number, number>;
  readonly limit: number;
  readonly isIncluded: (record: StoredRecord) => boolean;
}

/** Reads one partition in one direction, record by record. */
class PartitionReader {
  private records: StoredRecord[] = [];
  private at = 0;
  private window: number;
  private empty = 0;
  private chunkBytes = CHUNK_BYTES_MIN;
  readonly unreadable: Unreadable[] = [];
  /**
   * Set if the leader or its object store failed while the page was read. `position` then still points to the first
   * unread record.
   */
  isUnavailable = false;

  constructor(
    private readonly client: ClusterClient,
    private readonly serviceHost: ServiceHost,
    private readonly request: PageRequest,
    readonly partition: number,
    /** The offset at which the next page continues. */
    public position: number,
  ) {
    this.window = Math.max(WINDOW_MIN, Math.ceil(2 * request.limit / request.positions.size));
  }

  private get last(): number {
    const { isForward, beginnings, ends } = this.request;
    return (isForward ? ends : beginnings).get(this.partition)!;
  }

  get isDone(): boolean {
    return this.request.isForward ? this.position >= this.last : this.position <= this.last;
  }

  /** Returns the next record, or null at the end or after too many empty chunks. */
  async peek(): Promise<StoredRecord | null> {
    while (this.at >= this.records.length) {
      if (this.isDone || this.empty >= EMPTY_CHUNKS_MAX) return null;
      try {
        await (this.request.isForward ? this.readForward() : this.readBackward());
      } catch (error) {
        if (!isRetriableError(error)) throw error;
        this.isUnavailable = true;
        return null;
      }
      this.at = 0;
      if (this.records.length === 0) this.empty++;
    }
    return this.records[this.at];
  }

  take(): void {
    const { offset } = this.records[this.at++];
    this.position = this.request.isForward ? offset + 1 : offset;
  }

  /** Returns the next offset to read and the number of bytes read. */
  private async read(from: number, until: number): Promise<[next: number, bytes: number]> {
    const { topic: { name, partitions } } = this.request;
    const fetch = () =>
      fetchFromEitherTier(this.client, { topic: name, partition: this.partition, offset: from }, {
        maxWaitMs: 0,
        bytesMax: this.chunkBytes,
        remoteWaitMs: INTERACTIVE_WAIT_MS_MAX,
      });
    const { leader } = partitions[this.partition];
    const found = await getClusterState(this.serviceHost).nodes.readFrom(leader, fetch);
    if (found === null) throw partitionsUnavailableError(name, [this.partition]);
    this.chunkBytes = Math.min(CHUNK_BYTES_MAX, this.chunkBytes * 2);
    const next = await this.serviceHost.scheduler.run(
      this.collect(storedBatches(found, from), from, until),
    );
    return [next, found.bytes.length];
  }

  private *collect(
    batches: ReturnType<typeof storedBatches>,
    from: number,
    until: number,
  ): Steps<number> {
    let next = from;
    for (const { nextOffset, records, unreadable } of batches) {
      yield;
      for (const record of records) {
        if (record.offset < until && this.request.isIncluded(record)) this.records.push(record);
      }
      if (unreadable !== null && unreadable.offset < until) {
        const { offset, lastOffset, reason } = unreadable;
        this.unreadable.push({
          partition: this.partition,
          offset: String(offset),
          lastOffset: String(lastOffset),
          reason,
        });
      }
      next = nextOffset;
    }
    return next;
  }

  private async readForward(): Promise<void> {
    this.records = [];
    const [next] = await this.read(this.position, this.last);
    // Nothing is returned if the log has shrunk in the meantime, for example because of
    // DeleteRecords.
    if (this.records.length === 0) this.position = next > this.position ? next : this.last;
  }

  /** Reads the offsets before `position`, newest first. */
  private async readBackward(): Promise<void> {
    const until = this.position;
    const start = Math.max(this.last, until - this.window);
    this.records = [];
    let bufferedBytes = 0;
    for (let at = start; at < until;) {
      const [next, bytes] = await this.read(at, until);
      if (next <= at) break;
      at = next;
      bufferedBytes += bytes;
      if (bufferedBytes <= BUFFERED_BYTES_MAX) continue;
      // Drop the older half; the next page reads it again.
      this.records = this.records.slice(this.records.length >> 1);
      bufferedBytes >>= 1;
    }
    this.records.reverse();
    if (this.records.length > 0) return;
    this.position = start;
    this.window = Math.min(WINDOW_MAX, this.window * 4);
  }
}

export interface RecordsPage {
  readonly records: readonly FoundRecord[];
  /** The position in each partition at which the next page continues. */
  readonly positions: ReadonlyMap<number, number>;
  readonly isDone: boolean;
  readonly unreadable: readonly Unreadable[];
  readonly unavailable: readonly number[];
}

/**
 * Reads the next page, merging partitions by timestamp while preserving the order within each.
 * `bytesMax` limits the total displayed size of keys and values.
 */
export async function readPage(
  client: ClusterClient,
  serviceHost: ServiceHost,
  request: PageRequest,
  displayBytes: (record: StoredRecord) => number,
  bytesMax: number,
): Promise<RecordsPage> {
  const readers = Array.from(
    request.positions,
    ([partition, position]) =>
      new PartitionReader(client, serviceHost, request, partition, position),
  );
  const heads = new Map<PartitionReader, StoredRecord>();
  const advance = async (reader: PartitionReader) => {
    const head = await reader.peek();
    if (head === null) heads.delete(reader);
    else heads.set(reader, head);
  };
  await Promise.all(readers.map(advance));
  const records: FoundRecord[] = [];
  const sign = request.isForward ? 1 : -1;
  let bytes = 0;
  while (heads.size > 0 && records.length < request.limit) {
    let [first] = heads;
    for (const each of heads) {
      if (sign * (each[1].timestamp - first[1].timestamp) < 0) first = each;
    }
    const [reader, record] = first;
    bytes += displayBytes(record);
    if (bytes > bytesMax && records.length > 0) break;
    records.push({ partition: reader.partition, record });
    reader.take();
    await advance(reader);
  }
  return {
    records,
    positions: new Map(readers.map(({ partition, position }) => [partition, position])),
    isDone: readers.every(({ isDone }) => isDone),
    unreadable: readers.flatMap(({ unreadable }) => unreadable),
    unavailable: readers.filter((reader) => reader.isUnavailable).map(({ partition }) => partition),
  };
}
