/**
 * The cursors of a consumer without a fetch session, such as librdkafka (ADR 14). Its requests and responses list
 * every partition, so the connection retains the last of each. An entry whose bytes are unchanged is not decoded, and
 * if its cursor is idle, the entry of the response is copied too. Cursors never change a response, so a fetch can
 * always do without them.
 */
import type { MetadataImage, TopicImage } from "../../cluster/image/metadata_image.ts";
import type { TopicTraffic } from "../../metrics/topic_traffic.ts";
import { decode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { FetchRequestPartition } from "../../protocol/fetch_parts.ts";
import { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import type { NodeEndpoint } from "../handlers/shared/leader_hints.ts";
import { CursorResponse, FLEXIBLE_VERSION, type ResponseEntry } from "./cursor_response.ts";
import { Cursors } from "./cursors.ts";
import { FetchPartition, type PartitionData, type RequestedPartition } from "./fetch_partition.ts";
import { type FetchResult, TOPIC_IDS_VERSION } from "./fetch_sessions.ts";
import { successfulData } from "./partition_data.ts";
import type { FetchParams, PartitionRead } from "./read_partitions.ts";

/** The limit for all connections together. A cursor takes about 500 bytes. */
const CURSORS_MAX = 50_000;

/** A connection drops its cursors if it has this many times as many as its last request named. */
const OVERSIZE_FACTOR_MAX = 4;

/** The most that a retained request may take per partition. An entry with the longest topic name fits. */
const REQUEST_BYTES_PER_CURSOR_MAX = 512;

const WORD_BYTES = 4;

const NO_REQUEST = new Reader(new Uint8Array(0));

/** The number of cursors that connections may still create. */
export class CursorBudget {
  constructor(public remaining = CURSORS_MAX) {}
}

class Cursor extends FetchPartition implements ResponseEntry {
  /** The number of the last request that named the partition, and the range of its entry in that request. */
  lastRequest = 0;
  requestAt = 0;
  requestBytes = 0;
  responseAt = 0;
  responseBytes = 0;
  data: PartitionData | null = null;
  traffic: TopicTraffic | null = null;
}

export class ConnectionCursors extends Cursors {
  /** Keyed by topic ID and indexed by partition. The arrays are sparse. */
  private readonly topics = new Map<string, Cursor[]>();
  private size = 0;
  /** The cursors of the current request, in its order. */
  private readonly named: Cursor[] = [];
  private namedCount = 0;
  private requestCount = 0;
  /** The number of the request that `request` and `response` belong to. */
  private lastResponded = -1;
  private request = NO_REQUEST;
  private readonly response: CursorResponse;
  isClosed = false;
  hasIdle = false;

  constructor(readonly version: number, private readonly budget: CursorBudget) {
    super();
    this.response = new CursorResponse(version);
  }

  get isOversized(): boolean {
    return this.size > this.named.length * OVERSIZE_FACTOR_MAX;
  }

  /**
   * Moves the cursors to the topics of the request that starts at `start`. Returns false if a partition is unknown or
   * listed twice, or if the budget is used up.
   */
  readTopics(reader: Reader, start: number, image: MetadataImage): boolean {
    const isFlexible = this.version >= FLEXIBLE_VERSION;
    const count = () => isFlexible ? reader.compactArrayLength(true) : reader.arrayLength(true);
    this.listen(null);
    this.requestCount++;
    this.namedCount = 0;
    for (let left = count(); left > 0; left--) {
      const topic = this.version >= TOPIC_IDS_VERSION
        ? image.topicsById.get(reader.uuid())
        : image.topicsByName.get(
          isFlexible ? reader.compactString("topic") : reader.string("topic"),
        );
      if (topic === undefined || !this.readPartitions(reader, start, topic, count())) return false;
      if (isFlexible && reader.uvarint() !== 0) return false;
    }
    this.named.length = this.namedCount;
    return this.retainRequest(reader, start);
  }

  private readPartitions(reader: Reader, start: number, topic: TopicImage, count: number): boolean {
    const { requestCount, named } = this;
    const previous = this.lastResponded === requestCount - 1 ? this.lastResponded : -1;
    let cursors = this.topics.get(topic.id);
    for (let i = 0; i < count; i++) {
      const { pos } = reader;
      // An entry starts with its partition index.
      const index = reader.int32();
      let cursor = cursors?.[index];
      if (cursor?.lastRequest === previous && this.isRepeated(cursor, reader, pos)) {
        reader.pos = pos + cursor.requestBytes;
      } else {
        reader.pos = pos;
        const requested = decode(FetchRequestPartition, this.version, reader) as RequestedPartition;
        cursor ??= this.create(topic, requested);
        if (cursor === undefined || cursor.lastRequest === requestCount) return false;
        cursors ??= this.topics.get(topic.id);
        cursor.update(requested);
        cursor.requestBytes = reader.pos - pos;
        this.activate(cursor);
      }
      cursor.lastRequest = requestCount;
      cursor.requestAt = pos - start;
      named[cursor.rank = this.namedCount++] = cursor;
    }
    return count >= 0;
  }

  /** Whether the bytes at `at` are the cursor's entry in the previous request. */
  private isRepeated(
    { requestAt, requestBytes }: Cursor,
    { view, end }: Reader,
    at: number,
  ): boolean {
    if (at + requestBytes > end) return false;
    const previous = this.request.view;
    // The words may overlap the index, which is known to be equal.
    for (let i = requestBytes - WORD_BYTES; i > 0; i -= WORD_BYTES) {
      if (view.getInt32(at + i) !== previous.getInt32(requestAt + i)) return false;
    }
    return true;
  }

  private create(topic: TopicImage, requested: RequestedPartition): Cursor | undefined {
    const { partition: index } = requested;
    if (topic.partitions[index] === undefined || this.budget.remaining === 0) return undefined;
    this.budget.remaining--;
    this.size++;
    if (!this.topics.has(topic.id)) this.topics.set(topic.id, []);
    const topicId = this.version >= TOPIC_IDS_VERSION ? topic.id : ZERO_UUID;
    return this.topics.get(topic.id)![index] = new Cursor(topicId, topic.name, index, requested);
  }

  private retainRequest({ bytes, end }: Reader, start: number): boolean {
    const length = end - start;
    if (length > this.namedCount * REQUEST_BYTES_PER_CURSOR_MAX) return false;
    if (length > this.request.bytes.length) this.request = new Reader(new Uint8Array(length));
    this.request.within(0, length).bytes.set(bytes.subarray(start, end));
    return true;
  }

  /** Decodes all of the current request. */
  decodeRequest(): FetchRequest {
    return decode(FetchRequest, this.version, this.request.within(0, this.request.end));
  }

  /** Returns the partitions to read, in the order of the request, and counts the fetch for the others. */
  skipIdle(): FetchPartition[] {
    const { named } = this;
    const active: Cursor[] = [];
    let traffic: TopicTraffic | null = null;
    let count = 0;
    for (let i = 0; i < named.length; i++) {
      const cursor = named[i];
      if (!cursor.isIdle) active.push(cursor);
      else if (cursor.traffic === traffic) count++;
      else {
        traffic?.recordFetchRequest(count);
        ({ traffic } = cursor);
        count = 1;
      }
    }
    traffic?.recordFetchRequest(count);
    this.hasIdle = active.length < named.length;
    return active;
  }

  onCaughtUp(read: PartitionRead, { isolation }: FetchParams): void {
    if (this.isClosed) return;
    const cursor = read.partition as Cursor;
    cursor.data = successfulData(read, isolation, this.version);
    cursor.traffic = read.source!.traffic;
    this.deactivate(read);
  }

  /** Encodes the response, which is valid until the connection's next request. As in Kafka, `failed` come last. */
  respond(
    results: readonly FetchResult[],
    failed: readonly FetchResult[],
    nodeEndpoints: readonly NodeEndpoint[],
  ): CursorResponse {
    let entries = this.named;
    for (const { partition, data } of results) (partition as Cursor).data = data;
    if (failed.length > 0) {
      const last = new Set(
        failed.map(({ partition, data }) => Object.assign(partition as Cursor, { data })),
      );
      entries = [...new Set(entries).difference(last), ...last];
    }
    this.response.encode(entries, nodeEndpoints);
    this.lastResponded = this.requestCount;
    // Partitions that a client may not read must not use up the budget of the others.
    if (failed.length > 0 || this.response.isOversized) this.close();
    return this.response;
  }

  /** Returns the cursors to the budget. A request in progress reads all its partitions again. */
  close(): void {
    this.isClosed = true;
    this.unwatchAll();
    this.budget.remaining += this.size;
    this.size = 0;
    this.topics.clear();
  }

  protected all(): Iterable<FetchPartition> {
    return this.topics.values().flatMap((cursors) => Object.values(cursors));
  }

  protected onActivated(cursor: Cursor): void {
    if (cursor.lastRequest === this.requestCount) this.listener?.partitionActivated(cursor);
  }
}
