/**
 * An idempotent acks=all producer for a topic with one partition. Records are due on a fixed
 * schedule and their latency counts from then, so an outage delays every record that it covers.
 */
import { ClusterClient, requireNoError } from "../../client/cluster.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { sendBatch } from "../../tests/damage/workload.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { visibleRecords } from "../../tests/support/visible_records.ts";
import { NAMED_VERSION } from "../../tests/support/wire_records.ts";

export const RECORDS_PER_SECOND = 50;
export const RECORD_BYTES = 200;
export const TIMELY_MS = 5000;

const PERIOD_MS = 1000 / RECORDS_PER_SECOND;
const BATCH_RECORDS_MAX = 1000;
const FETCH_BYTES_MAX = 1 << 20;
const RETRY_MS = 300_000;
const PRODUCER = { producerId: 1_000_000, producerEpoch: 0 } as const;

const encoder = new TextEncoder();
const valueAt = (offset: number): string => `${offset} `.padEnd(RECORD_BYTES, "x");

export class PacedWriter implements Disposable {
  acknowledged = 0;
  /** The number of records that took longer than `TIMELY_MS`. */
  late = 0;
  private lateBeforePeriod = 0;
  private slowestMs = 0;
  private readonly client: ClusterClient;

  constructor(bootstrapServers: string, readonly topic: string) {
    this.client = new ClusterClient({ bootstrapServers, retryTimeoutMs: RETRY_MS });
  }

  /** Writes until `isDone` and no record is overdue. Throws on a non-retriable error. */
  async run(isDone: () => boolean): Promise<void> {
    const { client, topic } = this;
    const startMs = performance.now();
    const ageOf = (offset: number) => performance.now() - startMs - offset * PERIOD_MS;
    while (!isDone() || ageOf(this.acknowledged) > TIMELY_MS) {
      const first = this.acknowledged;
      while (ageOf(first) < 0) await sleep(Math.max(1, -ageOf(first)));
      const length = Math.min(1 + Math.floor(ageOf(first) / PERIOD_MS), BATCH_RECORDS_MAX);
      const records = Array.from({ length }, (_, i) => ({
        timestamp: Date.now(),
        value: encoder.encode(valueAt(first + i)),
      }));
      const batch = buildBatch(records, { ...PRODUCER, baseSequence: first });
      const offset = await client.withRetries(() => sendBatch(client, topic, batch));
      if (offset !== first) throw new Error(`${topic}: record ${first} got offset ${offset}`);
      this.acknowledged += length;
      this.late += records.filter((_, i) => ageOf(first + i) > TIMELY_MS).length;
      this.slowestMs = Math.max(this.slowestMs, ageOf(first));
    }
  }

  /** Returns the number of late records and the longest latency since the previous call. */
  endPeriod(): { readonly late: number; readonly slowestMs: number } {
    const period = { late: this.late - this.lateBeforePeriod, slowestMs: this.slowestMs };
    this.lateBeforePeriod = this.late;
    this.slowestMs = 0;
    return period;
  }

  /** Consumes the topic, and returns the number of acknowledged records that are not at their offset. */
  async countLost(): Promise<number> {
    let found = 0;
    for (let position = 0; position < this.acknowledged;) {
      const bytes = await this.client.withRetries(() => this.fetch(position));
      const { records, next } = visibleRecords(bytes, position, []);
      if (next <= position) break;
      found += records.filter(({ offset, value }) => value === valueAt(offset)).length;
      position = next;
    }
    return this.acknowledged - found;
  }

  private async fetch(fetchOffset: number): Promise<Uint8Array | null> {
    const { client, topic } = this;
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES_MAX }];
    const { responses } = await client.sendToLeader(topic, 0, Fetch, {
      maxWaitMs: TIMELY_MS,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      sessionEpoch: -1,
      topics: [{ topic, partitions }],
    }, NAMED_VERSION);
    requireNoError(responses[0].partitions[0].errorCode);
    return responses[0].partitions[0].records;
  }

  [Symbol.dispose](): void {
    this.client.close();
  }
}
