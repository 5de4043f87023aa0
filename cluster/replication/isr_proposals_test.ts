/** Tests the batching and retrying of AlterPartition requests. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ErrorCode, type ErrorName } from "../../protocol/errors.ts";
import {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { settle } from "../../storage/testing/settle.ts";
import { recordTimers } from "../testing/record_timers.ts";
import { idOf, requestOf } from "../testing/test_controller.ts";
import { IsrProposals } from "./isr_proposals.ts";
import type { IsrProposal } from "./isr.ts";

type Response = Decoded<typeof AlterPartitionResponse>;

/** A fake controller whose responses are triggered by the test. */
class Fixture {
  readonly clock = new ManualClock();
  readonly requests: Decoded<typeof AlterPartitionRequest>[] = [];
  readonly outcomes: string[] = [];
  private response = Promise.withResolvers<Response>();
  readonly proposals = new IsrProposals({
    nodeId: 1,
    brokerEpoch: () => 11,
    clock: this.clock,
    logger: { debug() {}, info() {}, warn() {}, error() {} },
    alterPartition: (request) => {
      this.requests.push(requestOf(AlterPartitionRequest, request));
      this.response = Promise.withResolvers();
      return this.response.promise;
    },
  });

  propose(partition: number, isr: number[], isWanted = () => true): void {
    const name = `${partition}:${isr}`;
    const proposal: IsrProposal = {
      topicId: idOf(1),
      partition,
      leaderEpoch: 3,
      partitionEpoch: 4,
      isr: isr.map((brokerId) => ({ brokerId, brokerEpoch: -1 })),
      get isOpen() {
        return isWanted();
      },
      committed: ({ isr, partitionEpoch }) =>
        void this.outcomes.push(`${name} committed ${isr} ${partitionEpoch}`),
      rejected: () => void this.outcomes.push(`${name} rejected`),
    };
    this.proposals.add(proposal);
  }

  /** Responds to the request in flight, with optional errors per partition. */
  async reply(errors: Record<number, ErrorName> = {}, errorCode = 0): Promise<void> {
    const topics = this.requests.at(-1)!.topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex, newIsrWithEpochs, leaderEpoch }) => ({
        partitionIndex,
        errorCode: ErrorCode[errors[partitionIndex] ?? "NONE"],
        leaderId: 1,
        leaderEpoch,
        isr: newIsrWithEpochs.map(({ brokerId }) => brokerId),
        partitionEpoch: 5,
      })),
    }));
    this.response.resolve(requestOf(AlterPartitionResponse, { errorCode, topics }));
    await settle();
  }

  async replyWithoutPartitions(): Promise<void> {
    this.response.resolve(requestOf(AlterPartitionResponse, {}));
    await settle();
  }

  async fail(): Promise<void> {
    this.response.reject(new Error("no controller"));
    await settle();
  }

  /** The partitions of each request. */
  get requested(): number[][] {
    return this.requests.map(({ topics }) =>
      topics.flatMap(({ partitions }) => partitions.map(({ partitionIndex }) => partitionIndex))
    );
  }
}

Deno.test("IsrProposals: proposals queued during a request are batched in the next one", async () => {
  const test = new Fixture();
  for (const partition of [0, 1, 2]) test.propose(partition, [1, 2]);
  assertEquals(test.requested, [[0]]);
  await test.reply();
  assertEquals(test.requested, [[0], [1, 2]]);
  await test.reply();
  assertEquals(test.requested.length, 2);
  assertEquals(test.outcomes, [
    "0:1,2 committed 1,2 5",
    "1:1,2 committed 1,2 5",
    "2:1,2 committed 1,2 5",
  ]);
  const { brokerId, brokerEpoch, topics } = test.requests[0];
  assertEquals([brokerId, brokerEpoch, topics[0].topicId], [1, 11, idOf(1)]);
  const [{ leaderEpoch, partitionEpoch, newIsrWithEpochs }] = topics[0].partitions;
  assertEquals([leaderEpoch, partitionEpoch, newIsrWithEpochs.length], [3, 4, 2]);
});

Deno.test("IsrProposals: a failed request is retried without superseded proposals", async () => {
  const test = new Fixture();
  let isWanted = true;
  test.propose(0, [1], () => isWanted);
  await test.fail();
  test.propose(1, [1]);
  assertEquals(test.requested, [[0]]);
  isWanted = false;
  test.clock.advance(50);
  assertEquals(test.requested, [[0], [1]]);
  await test.reply({}, ErrorCode.STALE_BROKER_EPOCH);
  test.clock.advance(50);
  assertEquals(test.requested, [[0], [1], [1]]);
  await test.reply();
  assertEquals(test.outcomes, ["1:1 committed 1 5"]);
});

Deno.test("IsrProposals: a rejection is reported, and a stale proposal does not block others", async () => {
  const test = new Fixture();
  test.propose(9, [1]);
  for (const partition of [0, 1]) test.propose(partition, [1, 2]);
  await test.reply();
  await test.reply({ 0: "INELIGIBLE_REPLICA", 1: "INVALID_UPDATE_VERSION" });
  assertEquals(test.outcomes, ["9:1 committed 1 5", "0:1,2 rejected"]);
  test.propose(2, [1]);
  assertEquals(test.requested.at(-1), [2]);
  await test.reply();
  test.clock.advance(1000);
  assertEquals(test.requested.at(-1), [1]);
  await test.reply();
  assertEquals(test.outcomes.at(-1), "1:1,2 committed 1,2 5");
});

Deno.test("IsrProposals: a newer proposal replaces an older one for the same partition", async () => {
  const test = new Fixture();
  let isWanted = true;
  test.propose(0, [1, 2, 3], () => isWanted);
  isWanted = false;
  test.propose(0, [1, 2]);
  await test.reply();
  await test.reply();
  assertEquals(test.requested, [[0], [0]]);
  assertEquals(test.outcomes.at(-1), "0:1,2 committed 1,2 5");
});

Deno.test("IsrProposals: a retry does not replace a newer proposal", async () => {
  const test = new Fixture();
  test.propose(0, [1]);
  await test.reply({ 0: "FENCED_LEADER_EPOCH" });
  test.propose(1, [1, 2]);
  test.propose(0, [1, 2]); // Queued behind the request for partition 1.
  test.clock.advance(1000);
  await test.reply();
  await test.reply();
  assertEquals(test.outcomes, ["1:1,2 committed 1,2 5", "0:1,2 committed 1,2 5"]);
});

Deno.test("IsrProposals: sends nothing after stop()", async () => {
  const test = new Fixture();
  test.propose(0, [1]);
  await test.fail();
  test.proposals.stop();
  test.clock.advance(10_000);
  test.propose(1, [1]);
  assertEquals(test.requested, [[0]]);
});

Deno.test("IsrProposals: a proposal that the response omits is retried", async () => {
  const test = new Fixture();
  test.propose(0, [1]);
  await test.replyWithoutPartitions();
  test.clock.advance(1000);
  assertEquals([test.requested, test.outcomes], [[[0], [0]], []]);
});

Deno.test("IsrProposals: a request has at most 1,000 partitions", async () => {
  const test = new Fixture();
  for (let partition = 0; partition < 1002; partition++) test.propose(partition, [1]);
  await test.reply();
  await test.reply();
  assertEquals(test.requested.map(({ length }) => length), [1, 1000, 1]);
});

Deno.test("IsrProposals: a request that ends after stop() causes neither a timer nor another request", async () => {
  for (const outcome of ["reply", "fail"] as const) {
    const test = new Fixture();
    const timers = recordTimers(test.clock);
    test.propose(0, [1]);
    test.proposals.stop();
    await test[outcome]();
    test.propose(1, [1]);
    assertEquals([test.requested, timers], [[[0]], []]);
  }
});
