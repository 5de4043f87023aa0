import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { dataOf, TestController } from "../testing/test_controller.ts";
import { allocateProducerIds } from "./producer_ids.ts";

const epochOf = (cluster: TestController, brokerId: number) =>
  cluster.image.brokers.get(brokerId)!.epoch;

function allocate(cluster: TestController, brokerId = 1, epoch = epochOf(cluster, brokerId)) {
  return cluster.submit((context) => allocateProducerIds(brokerId, epoch, context));
}

Deno.test("producer IDs: each allocation returns a new block", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  assertEquals(allocate(cluster, 1), { first: 0, length: 1000 });
  assertEquals(allocate(cluster, 2), { first: 1000, length: 1000 });
  assertEquals(allocate(cluster, 1), { first: 2000, length: 1000 });
  const { unknownTaggedFields: _, ...last } = dataOf(cluster.records, "ProducerIdsRecord").at(-1)!;
  assertEquals<unknown>(last, {
    brokerId: 1,
    brokerEpoch: epochOf(cluster, 1),
    nextProducerId: 3000,
  });
});

Deno.test("producer IDs: rejects a stale broker epoch", () => {
  const cluster = new TestController();
  const stale = epochOf(cluster, 1);
  cluster.register(1);
  const errorOf = (brokerId: number, epoch: number) =>
    assertThrows(() => allocate(cluster, brokerId, epoch), KafkaError).errorName;
  assertEquals(errorOf(1, stale), "STALE_BROKER_EPOCH");
  assertEquals(errorOf(9, 0), "STALE_BROKER_EPOCH");
});

Deno.test("producer IDs: allocation fails instead of reusing IDs when they are exhausted", () => {
  const cluster = new TestController();
  const next = (nextProducerId: number) =>
    cluster.apply([metadataRecord("ProducerIdsRecord", 0, { nextProducerId })]);
  next(Number.MAX_SAFE_INTEGER - 1000);
  assertEquals(allocate(cluster).first, Number.MAX_SAFE_INTEGER - 1000);
  for (const exhausted of [Number.MAX_SAFE_INTEGER, Infinity]) {
    next(exhausted);
    const error = assertThrows(() => allocate(cluster), KafkaError, "Exhausted all producerIds");
    assertEquals(error.errorName, "UNKNOWN_SERVER_ERROR");
  }
});
