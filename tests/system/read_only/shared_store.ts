/** A source cluster and read-only clusters that share an in-memory object store. */
import { systemClock } from "../../../lib/async/clock.ts";
import type { RequestObserver } from "../../../lib/object_store/object_store.ts";
import { MemoryStore } from "../../../lib/object_store/testing/memory_store.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { StartOptions } from "../../../server/start_broker.ts";
import { decodeDocument } from "../../../storage/remote/document.ts";
import { MANIFEST_NAME, partitionPrefix } from "../../../storage/remote/layout.ts";
import type { Manifest } from "../../../storage/remote/manifest.ts";
import { type Configs, describeTopics, TestBroker } from "../../support/test_broker.ts";
import { visibleRecords } from "../../support/visible_records.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { NAMED_VERSION, produceBatch } from "../../support/wire_records.ts";

export const LATEST = -1;
export const EARLIEST = -2;
export const MAX_TIMESTAMP = -3;

export const TIERED: Configs = { "remote.storage.enable": "true", "retention.ms": "-1" };

const SOURCE: Configs = {
  "remote.log.storage.system.enable": "true",
  // If a node ever ignored the injected store, this URL would fail without any network access.
  "takhin.remote.url": "file:///dev/null/unused",
  "takhin.remote.lag.ms": "0",
  "remote.log.manager.task.interval.ms": "20",
  "remote.log.manager.task.retry.backoff.ms": "10",
  "remote.log.manager.task.retry.backoff.max.ms": "20",
  "remote.fetch.max.wait.ms": "20",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
};

export const READ_ONLY: Configs = { ...SOURCE, "takhin.remote.read.only": "true" };

export class SharedStore extends MemoryStore {
  constructor() {
    super(systemClock, new SeededRandom(1));
  }

  optionsOf(client: "source" | "reader") {
    return { objectStore: (observe: RequestObserver) => this.connect(observe, client) };
  }

  startSource(options: StartOptions = {}): Promise<TestBroker> {
    return TestBroker.start(SOURCE, { ...options, ...this.optionsOf("source") });
  }

  startReader(options: StartOptions = {}): Promise<TestBroker> {
    return TestBroker.start(READ_ONLY, { ...options, ...this.optionsOf("reader") });
  }

  /** Counts the requests of the read-only cluster whose method and key match. */
  readerRequests(pattern: RegExp): number {
    return this.requests
      .filter(({ client, method, key }) => client === "reader" && pattern.test(`${method} ${key}`))
      .length;
  }

  /** Waits until the read-only cluster has polled the checkpoints this many more times. */
  untilPolled(times: number): Promise<void> {
    const count = this.readerRequests(/^LIST/) + times;
    return waitUntil(() => this.readerRequests(/^LIST/) >= count);
  }

  untilStored(topic: string, id: string, matches: (manifest: Manifest) => boolean): Promise<void> {
    const key = partitionPrefix(topic, id, 0) + MANIFEST_NAME;
    return waitUntil(() => {
      const stored = this.objects.get(key);
      return stored !== undefined && matches(decodeDocument(key, stored.bytes));
    });
  }
}

/** Produces one batch for each value, which is also its key and determines its timestamp. */
export async function produce(client: WireClient, topic: string, ...values: number[]) {
  for (const value of values) {
    const bytes = new TextEncoder().encode(`${value}`);
    const batch = buildBatch([{ key: bytes, value: bytes, timestamp: 1000 * value }]);
    assertEquals(errorName((await produceBatch(client, topic, batch)).errorCode), "NONE");
  }
}

export function untilImported(client: WireClient, topic: string, id: string, partitions = 1) {
  return waitFor(async () => {
    const [found] = await describeTopics(client, topic);
    return found.topicId === id && found.partitions.length === partitions ? found : null;
  });
}

export async function listOffset(client: WireClient, topic: string, timestamp: number) {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }];
  const response = await client.request(ListOffsets, 7, { replicaId: -1, topics });
  const { errorCode, offset, leaderEpoch } = response.topics[0].partitions[0];
  return { error: errorName(errorCode), offset, leaderEpoch };
}

/** Sends one read_committed fetch. */
export async function fetchAt(client: WireClient, topic: string, offset: number) {
  const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1 << 20 }];
  const body = { maxWaitMs: 0, minBytes: 1, isolationLevel: 1, topics: [{ topic, partitions }] };
  const { responses } = await client.request(Fetch, NAMED_VERSION, body);
  const [{ errorCode, records, abortedTransactions, lastStableOffset }] = responses[0].partitions;
  const visible = visibleRecords(records, offset, abortedTransactions ?? []);
  const values = visible.records.map(({ value }) => Number(value));
  return { error: errorName(errorCode), values, next: visible.next, lastStableOffset };
}

/** Consumes a range of offsets, and fails on any error. */
export async function consume(client: WireClient, topic: string, from: number, to: number) {
  const consumed: number[] = [];
  let offset = from;
  await waitUntil(async () => {
    const { error, values, next } = await fetchAt(client, topic, offset);
    assertEquals(error, "NONE");
    consumed.push(...values);
    return (offset = next) >= to;
  });
  return consumed;
}
