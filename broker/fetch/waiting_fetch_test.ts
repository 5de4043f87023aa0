import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { Client } from "../network/client.ts";
import {
  batchOf,
  batchOfSize,
  type FetchLimits,
  fetchPartitions,
  type FetchTarget,
  produceBatch,
  valuesIn,
} from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import type { FetchParams } from "./read_partitions.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

/** A node on a manual clock, so that only the test can end a wait. */
class ManualClockNode implements AsyncDisposable {
  private constructor(
    readonly node: TestBroker,
    readonly clock: ManualClock,
    /** Sends the fetches that wait. */
    readonly consumer: WireClient,
    /** Sends the requests that wake them. */
    readonly other: WireClient,
  ) {}

  static async start(): Promise<ManualClockNode> {
    const clock = new ManualClock();
    const node = await TestBroker.start({}, { clock });
    const other = await node.connect();
    await createTopic(other, "t", { partitions: 2 });
    return new ManualClockNode(node, clock, await node.connect(), other);
  }

  get waiting(): number {
    return this.node.broker["waitingFetches"].size;
  }

  /** Resolves when exactly this many fetches are waiting. */
  async untilWaiting(waiting: number): Promise<void> {
    await waitUntil(() => this.waiting === waiting, `${waiting} waiting fetches`);
  }

  /** Sends a fetch and returns once it is waiting. `response` resolves when it completes. */
  async wait(
    partitions: readonly FetchTarget[] = [{ topic: "t" }],
    limits: FetchLimits = {},
    client = this.consumer,
  ) {
    const before = this.waiting;
    const response = fetchPartitions(client, partitions, { maxWaitMs: 30_000, ...limits });
    await this.untilWaiting(before + 1);
    return { response };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

Deno.test("waiting fetch: an append completes it immediately", async () => {
  await using fixture = await ManualClockNode.start();
  const { response } = await fixture.wait();
  await produceBatch(fixture.other, "t", batchOf(["now"]));
  const [{ records, highWatermark }] = await response;
  assertEquals(valuesIn(records), ["now"]);
  assertEquals(highWatermark, 1);
  assertEquals(fixture.waiting, 0);
});

Deno.test("waiting fetch: only an append to one of its partitions completes it", async () => {
  await using fixture = await ManualClockNode.start();
  await createTopic(fixture.other, "unwatched");
  const { response } = await fixture.wait([{ topic: "t" }, { topic: "t", partition: 1 }]);
  await produceBatch(fixture.other, "unwatched", batchOf(["not for us"]));
  assertEquals(fixture.waiting, 1);
  await produceBatch(fixture.other, "t", batchOf(["second"]), { partition: 1 });
  assertEquals((await response).map(({ records }) => valuesIn(records)), [[], ["second"]]);
});

Deno.test("waiting fetch: waits until its partitions have minBytes in total", async () => {
  await using fixture = await ManualClockNode.start();
  await produceBatch(fixture.other, "t", batchOfSize(300));
  const both = [{ topic: "t" }, { topic: "t", partition: 1 }];
  const { response } = await fixture.wait(both, { minBytes: 1000 });
  await produceBatch(fixture.other, "t", batchOfSize(300), { partition: 1 });
  assertEquals(fixture.waiting, 1, "600 bytes are available");
  await produceBatch(fixture.other, "t", batchOfSize(399));
  assertEquals(fixture.waiting, 1, "999 bytes are available");
  await produceBatch(fixture.other, "t", batchOfSize(100), { partition: 1 });
  assertEquals((await response).map(({ records }) => records!.length), [699, 400]);
});

Deno.test("waiting fetch: returns the available records when it times out", async () => {
  await using fixture = await ManualClockNode.start();
  await produceBatch(fixture.other, "t", batchOf(["a little"]));
  const { response } = await fixture.wait([{ topic: "t" }], { minBytes: 1000 });
  fixture.clock.advance(29_999);
  assertEquals(fixture.waiting, 1);
  fixture.clock.advance(1);
  const [{ records, errorCode }] = await response;
  assertEquals(errorCode, ErrorCode.NONE);
  assertEquals(valuesIn(records), ["a little"]);
});

Deno.test("waiting fetch: does not wait if it has enough data, no wait time, or an error", async () => {
  await using fixture = await ManualClockNode.start();
  await produceBatch(fixture.other, "t", batchOf(["there"]));
  const limits = { maxWaitMs: 30_000 };
  const enough = await fetchPartitions(fixture.consumer, [{ topic: "t" }], limits);
  assertEquals(valuesIn(enough[0].records), ["there"]);
  const noWait = await fetchPartitions(fixture.consumer, [{ topic: "t", offset: 1 }]);
  assertEquals(noWait[0].errorCode, ErrorCode.NONE);
  const failing = [{ topic: "t", offset: 1 }, { topic: "t", partition: 1, offset: 5 }];
  const failed = await fetchPartitions(fixture.consumer, failing, limits);
  assertEquals(failed.map(({ errorCode }) => errorCode), [
    ErrorCode.NONE,
    ErrorCode.OFFSET_OUT_OF_RANGE,
  ]);
});

Deno.test("waiting fetch: deleting the topic completes it with an error", async () => {
  await using fixture = await ManualClockNode.start();
  const { response } = await fixture.wait();
  const topics = [{ name: "t" }];
  await fixture.other.request(DeleteTopics, 6, { topics, timeoutMs: 1000 });
  const [{ errorCode }] = await response;
  assertEquals(errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assertEquals(fixture.waiting, 0);
});

Deno.test("waiting fetch: is removed when its client disconnects", async () => {
  await using fixture = await ManualClockNode.start();
  const leaving = await fixture.node.connect();
  const { response } = await fixture.wait([{ topic: "t" }], {}, leaving);
  const failed = response.then(() => false, () => true);
  leaving.close();
  await fixture.untilWaiting(0);
  assert(await failed);
});

Deno.test("waiting fetch: completes before the node shuts down", async () => {
  await using fixture = await ManualClockNode.start();
  const { response } = await fixture.wait();
  const closed = fixture.node.broker.close();
  const [{ errorCode, records }] = await response;
  assertEquals(errorCode, ErrorCode.NONE);
  assertEquals(valuesIn(records), []);
  await closed;
});

Deno.test("waiting fetch: does not wait if its client disconnected while the request was being decoded", async () => {
  await using fixture = await ManualClockNode.start();
  const client = new Client("127.0.0.1", 1, "PLAINTEXT", "broker");
  client.markDisconnected();
  const params = { replicaId: -1, maxWaitMs: 60_000 } as FetchParams;
  fixture.node.broker["waitingFetches"].start(params, null, client);
  assertEquals(fixture.waiting, 0);
});
