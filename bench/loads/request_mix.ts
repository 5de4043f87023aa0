/**
 * Sends librdkafka's requests of the service workload in a fixed ratio. Real clients send more
 * requests to a faster broker, which hides a change in the cost of a request.
 */
import { ClusterClient, requireNoError } from "../../client/cluster.ts";
import { decodeFrame, encodeFrame } from "../../peers/frames.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import { RawConnection } from "./generator/raw_connection.ts";

export const MIX_PARTITIONS = 200;
export const PRODUCES_PER_FETCH = 6;

/** Coprime with the partition count, so that each pass writes to every partition once. */
const PARTITION_STRIDE = 37;

/** The versions and defaults of librdkafka 2.12, which include `read_committed`. */
const PRODUCE_VERSION = 10;
const FETCH_VERSION = 16;
const PRODUCE = { acks: -1, timeoutMs: 30_000 };
const FETCH = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * 1024 ** 2, isolationLevel: 1 };
const PARTITION_BYTES_MAX = 1024 ** 2;

const KEY = "customer-12345";
const VALUE = JSON.stringify({
  order: 12345,
  customer: KEY,
  status: "created",
  items: [1804289383, 846930886].map((product) => ({ product, quantity: 1, currency: "EUR" })),
});

export class RequestMix implements Disposable {
  private readonly writer = new Writer();
  private readonly header = { correlationId: 0, clientId: "rdkafka" };
  private readonly positions = Array.from({ length: MIX_PARTITIONS }, (_, partition) => ({
    partition,
    currentLeaderEpoch: 0,
    fetchOffset: 0,
    partitionMaxBytes: PARTITION_BYTES_MAX,
  }));
  private readonly fetchOrder = [...this.positions];
  /** The CRC of the batch that was produced but not yet fetched, by partition. */
  private readonly pending = new Map<number, number>();
  private batch = new BatchView(new Uint8Array(0));
  private produced = 0;

  private constructor(
    private readonly topic: string,
    private readonly topicId: string,
    private readonly producerId: number,
    private readonly producer: RawConnection,
    private readonly consumer: RawConnection,
  ) {}

  /** The topic must be new, and have `MIX_PARTITIONS` partitions. */
  static async connect(port: number, topic: string): Promise<RequestMix> {
    using client = new ClusterClient({ bootstrapServers: `127.0.0.1:${port}` });
    const { topicId } = await client.topic(topic);
    const producerId = await client.withRetries(async () => {
      const response = await client.request(InitProducerId, { transactionalId: null });
      requireNoError(response.errorCode);
      return response.producerId;
    });
    const connect = () => RawConnection.connect(port);
    return new RequestMix(topic, topicId, producerId, await connect(), await connect());
  }

  /** Returns the record count. Throws if a request fails or is throttled, or a record is missing. */
  async run(fetches: number): Promise<number> {
    for (let i = 0; i < fetches; i++) {
      await this.produce();
      await this.fetch();
    }
    return fetches * PRODUCES_PER_FETCH;
  }

  private async produce(): Promise<void> {
    const { writer, header, producer } = this;
    writer.reset();
    for (let i = 0; i < PRODUCES_PER_FETCH; i++) {
      if (this.produced % MIX_PARTITIONS === 0) this.batch = this.nextBatch();
      const index = this.produced++ * PARTITION_STRIDE % MIX_PARTITIONS;
      const partitionData = [{ index, records: this.batch.bytes }];
      const topicData = [{ name: this.topic, partitionData }];
      header.correlationId++;
      encodeFrame(Produce, PRODUCE_VERSION, header, { topicData, ...PRODUCE }, writer);
      this.pending.set(index, this.batch.crc);
    }
    await producer.send(writer.finish());
    for (let i = 0; i < PRODUCES_PER_FETCH; i++) {
      const response = decodeFrame(Produce, PRODUCE_VERSION, await producer.receive());
      requireNoError(response.responses[0].partitionResponses[0].errorCode);
      if (response.throttleTimeMs > 0) throw new Error("the broker throttled the producer");
    }
  }

  /** All partitions are at the same sequence number in a pass, so they can share one batch. */
  private nextBatch(): BatchView {
    return new BatchView(buildBatch([{ asciiKey: KEY, asciiValue: VALUE, timestamp: Date.now() }], {
      compression: Compression.LZ4,
      producerId: this.producerId,
      producerEpoch: 0,
      baseSequence: this.produced / MIX_PARTITIONS,
    }));
  }

  private async fetch(): Promise<void> {
    const { writer, header, consumer, fetchOrder, pending } = this;
    // librdkafka rotates the partitions by one in each request.
    fetchOrder.push(fetchOrder.shift()!);
    const topics = [{ topicId: this.topicId, partitions: fetchOrder }];
    writer.reset();
    header.correlationId++;
    encodeFrame(Fetch, FETCH_VERSION, header, { topics, ...FETCH }, writer);
    await consumer.send(writer.finish());
    const response = decodeFrame(Fetch, FETCH_VERSION, await consumer.receive());
    requireNoError(response.errorCode);
    if (response.throttleTimeMs > 0) throw new Error("the broker throttled the consumer");
    for (const { partitionIndex, errorCode, records } of response.responses[0].partitions) {
      requireNoError(errorCode);
      const bytes = records as Uint8Array;
      if (bytes.length > 0) this.verify(partitionIndex, new BatchView(bytes));
    }
    if (pending.size > 0) throw new Error(`missing records in partitions ${[...pending.keys()]}`);
  }

  private verify(partition: number, batch: BatchView): void {
    const offset = this.positions[partition].fetchOffset++;
    const isExpected = batch.size === batch.bytes.length && batch.baseOffset === offset &&
      batch.crc === this.pending.get(partition) && batch.isValid;
    if (!isExpected) throw new Error(`unexpected batch in partition ${partition} at ${offset}`);
    this.pending.delete(partition);
  }

  [Symbol.dispose](): void {
    this.producer.close();
    this.consumer.close();
  }
}
