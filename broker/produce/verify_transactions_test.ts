import { MIRROR_PRODUCER_ID_MIN } from "../../cluster/image/mirror_topics.ts";
import { NODE } from "../../cluster/testing/test_replicas.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { Client } from "../network/client.ts";
import { plain, ProduceNode, transactional } from "./testing/produce_node.ts";

Deno.test("verification: the request version selects the mode, and adding cannot be disabled", async () => {
  for (
    const [version, isEnabled, expected] of [
      [10, true, ["verify t:0"]],
      [11, true, ["verifyAbortable t:0"]],
      [12, true, ["add t:0"]],
      [11, false, []],
      [12, false, ["add t:0"]],
    ] as const
  ) {
    const node = new ProduceNode(1, {
      "transaction.partition.verification.enable": `${isEnabled}`,
    });
    assertEquals(await node.produce([transactional()], { version }), ["NONE"]);
    assertEquals(node.verifications, [...expected]);
  }
});

Deno.test("verification: only a transaction's first write to a partition waits for the coordinator", async () => {
  const node = new ProduceNode(3);
  await node.produce([transactional()]);
  const second = node.send([transactional({ baseSequence: 1 }), plain("a", 2)]);
  assertEquals(node.storage.count("t"), 2);
  await node.errors(second);
  const mixed = [transactional({ baseSequence: 2 }), transactional({}, 1), plain("b", 2)];
  assertEquals(await node.produce(mixed), ["NONE", "NONE", "NONE"]);
  assertEquals(node.verifications, ["add t:0", "add t:1"]);
});

Deno.test("verification: a coordinator's error appends nothing, and becomes one that producers expect", async () => {
  const node = new ProduceNode();
  for (
    const [verdict, error, lastWord] of [
      ["INVALID_TXN_STATE", "INVALID_TXN_STATE", "transaction"],
      ["TRANSACTION_ABORTABLE", "TRANSACTION_ABORTABLE", undefined],
      ["INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_EPOCH", undefined],
      ...([
        "NETWORK_EXCEPTION",
        "COORDINATOR_LOAD_IN_PROGRESS",
        "COORDINATOR_NOT_AVAILABLE",
        "NOT_COORDINATOR",
        "CONCURRENT_TRANSACTIONS",
      ] as const)
        .map((cause) => [cause, "NOT_ENOUGH_REPLICAS", cause] as const),
    ] as const
  ) {
    node.verdicts.push(verdict);
    const [{ errorCode, errorMessage }] = await node.responses(
      node.send([transactional()], { version: 11 }),
    );
    assertEquals([errorName(errorCode!), errorMessage?.split(" ").at(-1)], [error, lastWord]);
  }
  assertEquals(node.storage.count("t"), 0);
});

Deno.test("verification: a busy coordinator is retried until the deadline", async () => {
  for (const last of ["NONE", "CONCURRENT_TRANSACTIONS"] as const) {
    const node = new ProduceNode();
    node.verdicts.push("CONCURRENT_TRANSACTIONS", last);
    const sent = node.send([transactional()]);
    assertEquals(await node.outcome(sent), "pending");
    node.clock.advance(node.config.number("add.partitions.to.txn.retry.backoff.max.ms"));
    assertEquals(await node.errors(sent), [last]);
  }
});

Deno.test("verification: a confirmation is repeated only if a marker has overtaken it, and epochs are bumped", async () => {
  const marker = (node: ProduceNode) => node.appendMarker();
  const retry = (node: ProduceNode) =>
    node.produce([transactional()], { client: Client.inProcess() });
  for (
    const [meanwhile, version, verdict, error, requests] of [
      [marker, 12, "NONE", "NONE", 2],
      [marker, 11, "NONE", "INVALID_TXN_STATE", 1],
      [marker, 12, "TRANSACTION_ABORTABLE", "TRANSACTION_ABORTABLE", 1],
      [retry, 12, "NONE", "NONE", 2],
      [(node: ProduceNode) => node.elect(-1), 12, "NONE", "NOT_LEADER_OR_FOLLOWER", 1],
      [(node: ProduceNode) => node.failDisk(), 12, "NONE", "KAFKA_STORAGE_ERROR", 1],
    ] as const
  ) {
    const node = new ProduceNode(2);
    const respond = node.holdVerdict();
    const sent = node.send([transactional(), transactional({}, 1)], { version });
    await node.settle();
    await meanwhile(node);
    respond(verdict);
    assertEquals([await node.errors(sent), node.verifications.length], [
      [error, verdict],
      requests,
    ]);
  }
});

Deno.test("verification: an earlier epoch's open transaction is aborted only once the new epoch is confirmed", async () => {
  const node = new ProduceNode();
  await node.produce([transactional()]);
  const next = () => node.send([transactional({ producerEpoch: 1 })]);
  node.verdicts.push("INVALID_PRODUCER_EPOCH");
  assertEquals([await node.errors(next()), node.storage.count("t")], [
    ["INVALID_PRODUCER_EPOCH"],
    1,
  ]);
  assertEquals([await node.errors(next()), node.storage.count("t")], [
    ["CONCURRENT_TRANSACTIONS"],
    2,
  ]);
  assertEquals(await node.errors(next()), ["NONE"]);
  assertEquals(node.partition().upperOffset("committed"), 2);
});

Deno.test("verification: an inherited transaction continues only if the coordinator still has it", async () => {
  for (const producerId of [7, MIRROR_PRODUCER_ID_MIN]) {
    const node = new ProduceNode();
    await node.produce([transactional({ producerId })]);
    node.elect(NODE);
    if (producerId === MIRROR_PRODUCER_ID_MIN) node.setMirror("promoted");
    for (const verdict of ["TRANSACTION_ABORTABLE", "NONE"] as const) {
      node.verdicts.push(verdict);
      assertEquals(await node.produce([transactional({ producerId, baseSequence: 1 })]), [verdict]);
    }
    assertEquals(node.verifications, ["add t:0", "verifyAbortable t:0", "verifyAbortable t:0"]);
  }
});

Deno.test("verification: a partition that rejects the write is not added to the transaction", async () => {
  const node = new ProduceNode();
  node.createTopic("remote", 2, 1, [2]);
  await node.produce([transactional()]);
  node.elect(NODE);
  node.setMirror("promoted");
  const [remote, promoted] = await node.responses(
    node.send([{ ...transactional(), name: "remote" }, transactional()]),
  );
  assertEquals([errorName(remote.errorCode!), remote.errorMessage], [
    "NOT_LEADER_OR_FOLLOWER",
    null,
  ]);
  assert(promoted.errorMessage?.includes("Restart the producer"));
  assertEquals(node.verifications, ["add t:0"]);
});

Deno.test("verification: a former leader redirects the producer without contacting the coordinator", async () => {
  const node = new ProduceNode();
  node.elect(-1);
  const [{ errorCode, errorMessage }] = await node.responses(node.send([transactional()]));
  assertEquals([errorName(errorCode!), errorMessage, node.verifications], [
    "NOT_LEADER_OR_FOLLOWER",
    null,
    [],
  ]);
});

Deno.test("verification: other batches in a transaction's request are not verified", async () => {
  const node = new ProduceNode(3);
  const idempotent = () => transactional({ producerId: 8, transactional: false });
  await node.produce([idempotent()]);
  node.elect(NODE);
  await node.produce([idempotent(), transactional({}, 1), transactional({ producerId: -1 }, 2)]);
  assertEquals([node.verifications, node.storage.count("t")], [["add t:1"], 1]);
});
