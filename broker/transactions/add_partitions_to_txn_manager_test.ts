import { imageOf, topicImage } from "../../coordinator/testing/images.ts";
import {
  TRANSACTION_STATE_TOPIC,
  type TransactionCoordinator,
} from "../../coordinator/transaction/transaction_coordinator.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { AddPartitionsToTxn } from "../../protocol/messages/24_add_partitions_to_txn.ts";
import {
  AddPartitionsToTxnManager,
  type TransactionSupport,
} from "./add_partitions_to_txn_manager.ts";
import { FakeBrokers, nextIteration } from "./testing/fake_brokers.ts";

/** The partitions in the transaction `here`, which this broker coordinates. */
const LOCAL_PARTITIONS = new Map([["a", new Set([0])]]);

/**
 * Broker 0 coordinates the ID `here`, `leaderless` has no coordinator, and broker 1 coordinates all
 * others.
 */
class Fixture {
  image = imageOf(
    [topicImage(TRANSACTION_STATE_TOPIC, "id of states", [[0], [1], []])],
    [null, null],
  );
  readonly peers = new FakeBrokers(AddPartitionsToTxn);
  readonly manager = new AddPartitionsToTxnManager({
    nodeId: 0,
    image: () => this.image,
    brokers: this.peers,
    transactions: {
      partitionOf: (id: string) => id === "here" ? 0 : id === "leaderless" ? 2 : 1,
      verifyPartitions: () => Promise.resolve(LOCAL_PARTITIONS),
      addPartitions: () => Promise.reject(new KafkaError("PRODUCER_FENCED")),
    } as unknown as TransactionCoordinator,
    defer: inNextIteration,
    logger: silentLog,
  });

  /** Returns the results for partitions 0 and 1 of topic `a`. */
  async addOrVerify(
    id: string,
    support: TransactionSupport = "verifyAbortable",
    producerEpoch = 5,
  ) {
    const partitions = new Map([["a", new Set([0, 1])]]);
    const codes = await this.manager.addOrVerify(
      id,
      { producerId: 1000, producerEpoch },
      partitions,
      support,
    );
    return [0, 1].map((partition) => errorName(codes("a", partition)));
  }

  get sent(): string[] {
    return this.peers.requests.map(({ to, body }) =>
      `${to}: ${(body.transactions ?? []).map(({ transactionalId }) => transactionalId).join(" ")}`
    );
  }

  /** Responds to a request with the same error codes for each of its transactions. */
  respond(index: number, ...errors: ErrorName[]): void {
    const { body, respond } = this.peers.requests[index];
    respond({
      throttleTimeMs: 0,
      errorCode: 0,
      resultsByTransaction: (body.transactions ?? []).map(({ transactionalId }) => ({
        transactionalId: transactionalId!,
        topicResults: [{
          name: "a",
          resultsByPartition: errors.map((error, partitionIndex) => ({
            partitionIndex,
            partitionErrorCode: ErrorCode[error],
          })),
        }],
      })),
      resultsByTopicV3AndBelow: [],
    });
  }
}

Deno.test("AddPartitionsToTxnManager: calls a local coordinator directly", async () => {
  const test = new Fixture();
  assertEquals(await test.addOrVerify("here"), ["NONE", "TRANSACTION_ABORTABLE"]);
  assertEquals(await test.addOrVerify("here", "verify"), ["NONE", "INVALID_TXN_STATE"]);
  assertEquals(await test.addOrVerify("here", "add"), [
    "INVALID_PRODUCER_EPOCH",
    "INVALID_PRODUCER_EPOCH",
  ]);
  assertEquals(test.sent, []);
});

Deno.test("AddPartitionsToTxnManager: a remote coordinator adds or verifies, depending on client support", async () => {
  for (const support of ["verify", "verifyAbortable", "add"] as const) {
    const test = new Fixture();
    const result = test.addOrVerify("there", support);
    await nextIteration();
    assertEquals(test.peers.requests[0].body.transactions, [{
      transactionalId: "there",
      producerId: 1000,
      producerEpoch: 5,
      verifyOnly: support !== "add",
      topics: [{ name: "a", partitions: [0, 1] }],
    }]);
    test.respond(0, "NONE", "TRANSACTION_ABORTABLE");
    const rejection = support === "verify" ? "INVALID_TXN_STATE" : "TRANSACTION_ABORTABLE";
    assertEquals(await result, ["NONE", rejection]);
  }
});

Deno.test("AddPartitionsToTxnManager: batches transactions, with each transactional ID once per request", async () => {
  const test = new Fixture();
  const results = [test.addOrVerify("one"), test.addOrVerify("two"), test.addOrVerify("one")];
  await nextIteration();
  results.push(test.addOrVerify("three"));
  test.respond(0, "NONE", "NONE");
  await nextIteration();
  assertEquals(test.sent, ["1: one two", "1: one three"]);
  test.respond(1, "PRODUCER_FENCED", "PRODUCER_FENCED");
  const fenced = ["INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_EPOCH"];
  assertEquals(await Promise.all(results), [["NONE", "NONE"], ["NONE", "NONE"], fenced, fenced]);
});

Deno.test("AddPartitionsToTxnManager: returns an error if the coordinator is unavailable", async () => {
  const test = new Fixture();
  const noCoordinator = await test.addOrVerify("leaderless");
  assertEquals(noCoordinator, ["COORDINATOR_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE"]);
  const lost = test.addOrVerify("there");
  await nextIteration();
  test.peers.requests[0].disconnect();
  assertEquals(await lost, ["NETWORK_EXCEPTION", "NETWORK_EXCEPTION"]);
});
