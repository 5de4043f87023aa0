/** Bounds what a small Produce request costs. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, NAMED_VERSION, produceBatch } from "../../support/wire_records.ts";
import { costOfBurst, CountingFiles } from "./measure.ts";

const PARTITIONS = 4;

/** Returns request `i` of an idempotent librdkafka producer with one record per batch. */
function requestOf(client: WireClient, i: number): Uint8Array {
  const records = batchOf(["order ".repeat(30)], {
    compression: Compression.LZ4,
    producerId: 1,
    producerEpoch: 0,
    baseSequence: Math.floor(i / PARTITIONS),
  });
  const topicData = [{ name: "t", partitionData: [{ index: i % PARTITIONS, records }] }];
  return client.encode(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 10_000, topicData });
}

const BUDGETS = [
  { count: 1, isFsynced: false, bytesMax: 21_500, promisesMax: 12 },
  { count: 16, isFsynced: false, bytesMax: 15_000, promisesMax: 1 },
  { count: 1, isFsynced: true, bytesMax: 31_000, promisesMax: 64 },
  { count: 16, isFsynced: true, bytesMax: 17_500, promisesMax: 14 },
];

for (const { count, isFsynced, bytesMax, promisesMax } of BUDGETS) {
  const burst = `${isFsynced ? "an fsynced" : "a"} burst of ${count}`;
  Deno.test(`produce cost: ${burst} takes one read, one send and few allocations`, async () => {
    const files = new CountingFiles();
    await using node = await TestBroker.start(
      isFsynced ? {} : { "takhin.acks.fsync.enable": "false" },
      { files },
    );
    const client = await node.connect();
    await createTopic(client, "t", { partitions: PARTITIONS });
    let sent = 0;
    const cost = await costOfBurst(node, files, count, () => requestOf(client, sent++));
    const { calls, bytesPerRequest: bytes, promisesPerRequest: promises } = cost;
    const { baseOffset } = await produceBatch(client, "t", batchOf(["last"]));
    assertEquals(baseOffset, Math.ceil(sent / PARTITIONS), "every request was appended");
    assertEquals(calls, { reads: 1, logWrites: Math.min(count, PARTITIONS), sends: 1 });
    assert(bytes > 0 && bytes <= bytesMax, `${bytes} bytes per request`);
    assert(promises > 0 && promises <= promisesMax, `${promises} promises per request`);
  });
}
