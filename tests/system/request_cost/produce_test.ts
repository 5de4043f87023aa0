/**
 * Bounds what a small Produce request costs, as counts. A burst is handled in microtasks, so no
 * timer of the node runs during a measurement. The byte limits hold for unoptimized code, which
 * allocates the most.
 */
import { systemClock } from "../../../lib/async/clock.ts";
import { concatenate } from "../../../lib/bytes.ts";
import type { FileHandle } from "../../../lib/fs/files.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, NAMED_VERSION, produceBatch } from "../../support/wire_records.ts";
import { createProcessor } from "../../../broker/dispatch/dispatcher.ts";
import { BufferPool } from "../../../broker/network/buffer_pool.ts";
import { Client } from "../../../broker/network/client.ts";
import { Connection } from "../../../broker/network/connection.ts";
import { RequestBuffers } from "../../../broker/network/request_buffers.ts";
import { FakeTransport } from "../../../broker/testing/fake_transport.ts";

const ROUNDS = 21;
const PARTITIONS = 4;

// The runtime has no public promise hook. This one cannot be removed and slows promises down, so
// the test has a separate directory, and with it a separate isolate.
let promisesCreated = 0;
Reflect.get(Deno, Reflect.get(Deno, "internal")).core.setPromiseHooks(() => promisesCreated++);

class CountingFiles extends MemoryFiles {
  logWrites = 0;

  override openExisting(path: string): FileHandle {
    const file = super.openExisting(path);
    if (!path.endsWith(".log")) return file;
    const writeAt = file.writeAt.bind(file);
    file.writeAt = (bytes, position) => {
      this.logWrites++;
      writeAt(bytes, position);
    };
    return file;
  }
}

class CountingTransport extends FakeTransport {
  reads = 0;
  private responsesLeft = 0;
  private onResponses = () => {};

  /** Resolves when `count` responses have been written. */
  exchange(requests: Uint8Array, count: number): Promise<void> {
    this.responsesLeft = count;
    this.deliver(requests);
    return new Promise((resolve) => this.onResponses = resolve);
  }

  override read(target: Uint8Array): Promise<number | null> {
    this.reads++;
    return super.read(target);
  }

  override write(bytes: Uint8Array): Promise<number> {
    // Each response is shorter than 256 bytes.
    for (let at = 0; at < bytes.length; at += 4 + bytes[at + 3]) this.responsesLeft--;
    if (this.responsesLeft === 0) this.onResponses();
    return super.write(bytes);
  }
}

/** Returns the requests of an idempotent librdkafka producer with one record per batch. */
function* requestsOf(client: WireClient): Generator<Uint8Array, never> {
  for (let i = 0;; i++) {
    const records = batchOf(["order ".repeat(30)], {
      compression: Compression.LZ4,
      producerId: 1,
      producerEpoch: 0,
      baseSequence: Math.floor(i / PARTITIONS),
    });
    const topicData = [{ name: "t", partitionData: [{ index: i % PARTITIONS, records }] }];
    const frame = client.encode(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 10_000, topicData });
    yield concatenate([Uint8Array.of(0, 0, frame.length >> 8, frame.length), frame]);
  }
}

/** Returns the median costs of a burst of requests, which excludes first use and garbage collections. */
async function costOfBurst(count: number) {
  const files = new CountingFiles();
  await using node = await TestBroker.start({}, { files });
  const client = await node.connect();
  await createTopic(client, "t", { partitions: PARTITIONS });
  const transport = new CountingTransport();
  const ended = new Connection({
    transport,
    client: new Client("127.0.0.1", 1234, "PLAINTEXT", "broker"),
    process: createProcessor(node.broker["services"]),
    inputPool: new RequestBuffers(1 << 26),
    outputPool: new BufferPool(1 << 20),
    mayPipeline: () => true,
    clock: systemClock,
    logger: node.logger,
  }).run();
  const requests = requestsOf(client);
  let sent = 0;
  const medianIncrease = async (counter: () => number) => {
    const increases: number[] = [];
    for (let round = 0; round < ROUNDS; round++, sent += count) {
      const burst = concatenate(Array.from({ length: count }, () => requests.next().value));
      const before = counter();
      await transport.exchange(burst, count);
      increases.push(counter() - before);
    }
    return increases.sort((a, b) => a - b)[ROUNDS >> 1];
  };
  const calls = {
    reads: await medianIncrease(() => transport.reads),
    logWrites: await medianIncrease(() => files.logWrites),
    sends: await medianIncrease(() => transport.writes.length),
  };
  const bytes = await medianIncrease(() => Deno.memoryUsage().heapUsed);
  const promises = await medianIncrease(() => promisesCreated);
  transport.end();
  await ended;
  const { baseOffset } = await produceBatch(client, "t", batchOf(["last"]));
  assertEquals(baseOffset, Math.ceil(sent / PARTITIONS), "every request was appended");
  return { calls, bytesPerRequest: bytes / count, promisesPerRequest: promises / count };
}

const BUDGETS = [
  { count: 1, bytesMax: 21_500, promisesMax: 16 },
  { count: 16, bytesMax: 15_000, promisesMax: 5 },
];

for (const { count, bytesMax, promisesMax } of BUDGETS) {
  Deno.test(`produce cost: a burst of ${count} takes one read, one send and few allocations`, async () => {
    const { calls, bytesPerRequest: bytes, promisesPerRequest: promises } = await costOfBurst(
      count,
    );
    assertEquals(calls, { reads: 1, logWrites: Math.min(count, PARTITIONS), sends: 1 });
    assert(bytes > 0 && bytes <= bytesMax, `${bytes} bytes per request`);
    assert(promises > 0 && promises <= promisesMax, `${promises} promises per request`);
  });
}
