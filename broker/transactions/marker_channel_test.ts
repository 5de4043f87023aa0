import { imageOf, topicImage } from "../../coordinator/testing/images.ts";
import type {
  AddressedMarker,
  MarkerResult,
} from "../../coordinator/transaction/transaction_markers.ts";
import { partitionsByTopic } from "../../coordinator/transaction/transaction_metadata.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { WriteTxnMarkers } from "../../protocol/messages/27_write_txn_markers.ts";
import { MarkerChannel } from "./marker_channel.ts";
import { FakeBrokers, nextIteration } from "./testing/fake_brokers.ts";

/**
 * The channel of broker 0. Brokers 0, 1 and 2 lead partitions 0, 1 and 2 of a topic; partition 3
 * has no leader.
 */
class Fixture {
  image = imageOf([topicImage("a", "id of a", [[0], [1], [2], []])], [null, null, null]);
  transactionVersion = 2;
  readonly peers = new FakeBrokers(WriteTxnMarkers);
  readonly localWrites: AddressedMarker[] = [];
  readonly channel: MarkerChannel;

  constructor(nodeId = 0) {
    this.channel = new MarkerChannel({
      nodeId,
      image: () => this.image,
      brokers: this.peers,
      writeLocally: (marker) => {
        this.localWrites.push(marker);
        return Promise.resolve(results(marker));
      },
      defer: inNextIteration,
      logger: silentLog,
    });
  }

  /** Writes a marker of this producer to partitions of the topic. */
  write(producerId: number, ...partitions: number[]): Promise<readonly MarkerResult[]> {
    return this.channel.write({
      producerId,
      producerEpoch: 7,
      committed: true,
      coordinatorEpoch: 3,
      transactionVersion: this.transactionVersion,
      partitions: partitionsByTopic(partitions.map((partition) => ({ topic: "a", partition }))),
    });
  }

  /** The requests sent to other brokers, formatted as `broker: producer@partitions ...`. */
  get sent(): string[] {
    return this.peers.requests.map(({ to, body }) => {
      const markers = (body.markers ?? []).map(({ producerId, topics }) =>
        `${producerId}@${(topics ?? []).flatMap(({ partitionIndexes }) => partitionIndexes ?? [])}`
      );
      return `${to}: ${markers.join(" ")}`;
    });
  }

  /** Responds to a request with the same error code for every partition. */
  respond(index: number, errorCode: number = ErrorCode.NONE): void {
    const { body, respond } = this.peers.requests[index];
    respond({
      markers: (body.markers ?? []).map(({ producerId, topics }) => ({
        producerId: producerId!,
        topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
          name: name!,
          partitions: (partitionIndexes ?? []).map((partitionIndex) => ({
            partitionIndex,
            errorCode,
          })),
        })),
      })),
    });
  }
}

function results({ partitions }: AddressedMarker): MarkerResult[] {
  return [...partitions].flatMap(([topic, indexes]) =>
    [...indexes].map((partition) => ({ topic, partition, errorCode: 0 }))
  );
}

const summarize = (results: readonly MarkerResult[]) =>
  results.map(({ partition, errorCode }) => `${partition} ${errorName(errorCode)}`).sort();

Deno.test("MarkerChannel: sends each marker unchanged to the leaders of its partitions", async () => {
  const test = new Fixture();
  const written = test.write(1000, 0, 1, 2, 3);
  await nextIteration();
  assertEquals(test.localWrites.map(({ partitions }) => partitions), [
    new Map([["a", new Set([0])]]),
  ]);
  assertEquals(test.sent, ["1: 1000@1", "2: 1000@2"]);
  assertEquals(test.peers.requests[0].body.markers, [{
    producerId: 1000,
    producerEpoch: 7,
    transactionResult: true,
    topics: [{ name: "a", partitionIndexes: [1] }],
    coordinatorEpoch: 3,
    transactionVersion: 2,
  }]);
  test.respond(0);
  test.respond(1, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assertEquals(summarize(await written), [
    "0 NONE",
    "1 NONE",
    "2 NOT_LEADER_OR_FOLLOWER",
    "3 LEADER_NOT_AVAILABLE",
  ]);
});

Deno.test("MarkerChannel: has one request in flight per broker, and batches waiting markers into the next", async () => {
  const test = new Fixture();
  const written = [test.write(1000, 1), test.write(1001, 1)];
  await nextIteration();
  written.push(test.write(1002, 1), test.write(1003, 1, 2));
  await nextIteration();
  assertEquals(test.sent, ["1: 1000@1 1001@1", "2: 1003@2"]);
  test.respond(0);
  await nextIteration();
  assertEquals(test.sent.slice(2), ["1: 1002@1 1003@1"]);
  test.respond(1);
  test.respond(2);
  assertEquals((await Promise.all(written)).map(summarize), [
    ["1 NONE"],
    ["1 NONE"],
    ["1 NONE"],
    ["1 NONE", "2 NONE"],
  ]);
});

Deno.test("MarkerChannel: a lost connection fails the in-flight markers, and queued ones are still sent", async () => {
  const test = new Fixture();
  const first = test.write(1000, 1);
  await nextIteration();
  const second = test.write(1001, 1);
  test.peers.requests[0].disconnect();
  assertEquals(summarize(await first), ["1 NETWORK_EXCEPTION"]);
  await nextIteration();
  assertEquals(test.sent, ["1: 1000@1", "1: 1001@1"]);
  test.respond(1);
  assertEquals(summarize(await second), ["1 NONE"]);
});

Deno.test("MarkerChannel: limits the number of partitions per request", async () => {
  const test = new Fixture();
  test.image = imageOf(
    [topicImage("a", "id of a", Array.from({ length: 6000 }, () => [1]))],
    [null, null],
  );
  const all = Array.from({ length: 6000 }, (_, i) => i);
  const written = [test.write(1000, ...all), test.write(1001, ...all), test.write(1002, 0)];
  await nextIteration();
  assertEquals(test.peers.requests.map(({ body }) => body.markers!.length), [2]);
  test.respond(0);
  await nextIteration();
  assertEquals(test.peers.requests.map(({ body }) => body.markers!.length), [2, 1]);
  test.respond(1);
  assertEquals((await Promise.all(written)).map(({ length }) => length), [6000, 6000, 1]);
});

Deno.test("MarkerChannel: never retries a marker early if it could end the producer's next transaction", async () => {
  const test = new Fixture();
  const written = [test.write(1000, 1)];
  await nextIteration();
  test.transactionVersion = 0;
  written.push(test.write(1001, 2));
  await nextIteration();
  assertEquals(test.peers.requests.map(({ failFast }) => failFast), [true, false]);
  test.respond(0);
  test.respond(1);
  await Promise.all(written);
});

Deno.test("MarkerChannel: broker 0 is a valid remote leader", async () => {
  const test = new Fixture(1);
  void test.write(1000, 0);
  await nextIteration();
  assertEquals(test.sent, ["0: 1000@0"]);
});
