/** What a leader makes of what its followers say: who is in sync, and what is committed. */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { PartitionImage } from "../image/metadata_image.ts";
import { LAG_MS_MAX, TestHost } from "../testing/test_host.ts";
import { Leadership } from "./leadership.ts";

const LEADER = 1;

/** Node 1 leads, with 2 and 3; offsets are given as they are in the log. */
class Led {
  nowMs = 1_000_000;
  readonly host = new TestHost(LEADER, () => this.nowMs);
  readonly leadership = new Leadership(this.host);

  constructor(isr: number[], public endOffset = 0) {
    this.apply(isr, endOffset);
  }

  apply(isr: number[], epochStartOffset: number | null = null): void {
    const image = { replicas: [1, 2, 3], isr, elr: [] } as unknown as PartitionImage;
    this.leadership.apply(image, epochStartOffset);
  }

  fetch(id: number, offset: number, brokerEpoch = -1): void {
    const follower = this.leadership.find(id)!;
    const fetch = { offset, logStartOffset: 0, brokerEpoch };
    this.leadership.fetched(follower, fetch, this.endOffset);
  }

  get committed(): number {
    return this.leadership.committedOffset(this.endOffset, this.endOffset);
  }

  expandedBy(id: number, highWatermark: number): readonly number[] | null {
    return this.leadership.expandedBy(this.leadership.find(id)!, highWatermark);
  }

  get shrunk(): readonly number[] | null {
    return this.leadership.shrunk(this.endOffset);
  }
}

Deno.test("leadership: committed is what all in sync have", () => {
  const led = new Led([1, 2, 3]);
  led.endOffset = 10;
  assertEquals(led.committed, -1, "nobody has said what it has");
  led.fetch(2, 7);
  led.fetch(3, 9);
  assertEquals(led.committed, 7);
  led.fetch(2, 10);
  assertEquals(led.committed, 9);
});

Deno.test("leadership: whom the controller has taken out of sync is not waited for before it fetches again", () => {
  const led = new Led([1, 2, 3], 10);
  for (const id of [2, 3]) led.fetch(id, 10);
  led.apply([1, 2]);
  led.endOffset = 12;
  led.fetch(2, 12);
  assertEquals(led.committed, 12, "the disk of node 3 has failed");
  led.fetch(3, 12);
  led.endOffset = 14;
  led.fetch(2, 14);
  assertEquals(led.committed, 12, "node 3 is caught up, and about to come in");
});

Deno.test("leadership: who is out of sync is waited for only while it is about to come in", () => {
  const led = new Led([1, 2]);
  led.endOffset = 10;
  led.fetch(2, 10);
  led.fetch(3, 4);
  assertEquals(led.committed, 10, "it lags too far");
  led.fetch(3, 10);
  led.endOffset = 11;
  led.fetch(2, 11);
  assertEquals(led.committed, 10, "it was caught up a moment ago");
  led.host.fenced.add(3);
  assertEquals(led.committed, 11, "it may not come in (KAFKA-15021)");
  led.host.fenced.delete(3);
  led.nowMs += LAG_MS_MAX + 1;
  led.fetch(2, 11);
  assertEquals(led.committed, 11, "it has lagged since");
});

Deno.test("leadership: one that is proposed counts at once, one that is to leave until it has left", () => {
  const led = new Led([1, 2]);
  led.endOffset = 10;
  led.fetch(2, 10);
  led.fetch(3, 10);
  led.leadership.inSync.propose([1, 2, 3]);
  led.nowMs += LAG_MS_MAX + 1;
  led.endOffset = 12;
  led.fetch(2, 12);
  assertEquals(led.committed, 10);
  led.leadership.inSync.withdraw();
  assertEquals(led.committed, 12);
  led.leadership.inSync.propose([1]);
  led.endOffset = 13;
  assertEquals(led.committed, 12);
  led.apply([1]);
  led.nowMs += LAG_MS_MAX + 1;
  assertEquals(led.committed, 13);
});

Deno.test("leadership: a follower comes in once it has what may be committed", () => {
  const led = new Led([1], 10);
  led.fetch(2, 9);
  assertEquals(led.expandedBy(2, 5), null, "this node had 10 when it began to lead");
  led.fetch(2, 10);
  assertEquals(led.expandedBy(2, 11), null, "more is committed by now");
  assertEquals(led.expandedBy(2, 10), [1, 2]);
  led.leadership.inSync.propose([1, 2]);
  led.fetch(3, 10);
  assertEquals(led.expandedBy(3, 10), null, "one proposal at a time");
  led.apply([1, 2]);
  assertEquals(led.expandedBy(3, 10), [1, 2, 3]);
  assertEquals(led.expandedBy(2, 10), null, "it is in sync already");
});

Deno.test("leadership: neither fenced brokers nor earlier registrations come in (KIP-841, KIP-903)", () => {
  const led = new Led([1]);
  assertEquals(led.expandedBy(2, -1), null, "it has not fetched");
  led.host.epochs.set(2, 20);
  led.fetch(2, 0, 19);
  assertEquals(led.expandedBy(2, 0), null);
  led.fetch(2, 0, 20);
  led.host.fenced.add(2);
  assertEquals(led.expandedBy(2, 0), null);
  led.host.fenced.delete(2);
  assertEquals(led.expandedBy(2, 0), [1, 2]);
  led.host.epochs.set(1, 11);
  assertEquals(led.leadership.withEpochs([1, 2, 3]), [
    { brokerId: 1, brokerEpoch: 11 },
    { brokerId: 2, brokerEpoch: 20 },
    { brokerId: 3, brokerEpoch: -1 },
  ]);
});

Deno.test("leadership: who lags too long is to leave", () => {
  const led = new Led([1, 2, 3]);
  led.endOffset = 5;
  led.nowMs += LAG_MS_MAX;
  led.fetch(2, 5);
  assertEquals(led.shrunk, null);
  led.nowMs += 1;
  assertEquals(led.shrunk, [1, 2]);
  led.nowMs += LAG_MS_MAX;
  assertEquals(led.shrunk, [1, 2], "idle, it has all there is");
  led.endOffset = 6;
  assertEquals(led.shrunk, [1]);
  led.leadership.inSync.propose([1]);
  assertEquals(led.shrunk, null);
});

Deno.test("leadership: under load a follower that is always a little behind stays in sync", () => {
  const led = new Led([1, 2]);
  for (let i = 0; i < 10; i++) {
    led.nowMs += LAG_MS_MAX / 2;
    const had = led.endOffset;
    led.endOffset += 100;
    led.fetch(2, had);
    assertEquals(led.shrunk, null);
  }
});

Deno.test("leadership: a follower whose process is gone leaves at once", () => {
  const led = new Led([1, 2, 3]);
  led.endOffset = 5;
  led.fetch(2, 5);
  led.fetch(3, 5);
  led.leadership.find(3)!.lost();
  assertEquals(led.shrunk, [1, 2]);
  led.apply([1, 2]);
  led.endOffset = 6;
  led.fetch(2, 6);
  assertEquals(led.committed, 6);
});

Deno.test("leadership: in a new epoch, who is in sync has its time to fetch", () => {
  const led = new Led([1, 2]);
  led.endOffset = 5;
  led.fetch(2, 3);
  led.fetch(3, 5);
  led.nowMs += LAG_MS_MAX + 1;
  led.apply([1, 2], 5);
  assertEquals(led.shrunk, null);
  assertEquals([led.leadership.isHeard, led.committed], [true, 3]);
  led.nowMs += LAG_MS_MAX + 1;
  assertEquals([led.shrunk, led.leadership.isHeard], [[1], false]);
});
