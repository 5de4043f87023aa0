/** Producer ids, epochs and fencing in InitProducerId, AddPartitionsToTxn and EndTxn. */
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { boundaryCases } from "../groups/requests.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";
import { addPartitionsRequest, LEVELS, TransactionalProducer } from "./transactional_producer.ts";

const MAX_TIMEOUT_MS = 900_000;
/**
 * Starting at this version, InitProducerId includes the current producer id and epoch (KIP-360).
 */
const EXPECTED_LEVEL = 3;

async function inits(client: ScenarioClient): Promise<void> {
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  for (const transactionTimeoutMs of [0, -1, MAX_TIMEOUT_MS + 1]) {
    await one.init(`timeout ${transactionTimeoutMs}`, { transactionTimeoutMs });
  }
  await one.init("no id", { transactionalId: "" });
  await one.init("no id at all", { transactionalId: null });
  if (client.level >= EXPECTED_LEVEL) {
    for (const [producerId, producerEpoch] of [[5, 0], [5, -1], [-1, 5], [-2, -2]]) {
      await one.init(`unknown id as ${producerId} ${producerEpoch}`, {
        producerId,
        producerEpoch,
        transactionalId: client.unique(`as ${producerId} ${producerEpoch}`),
      });
    }
  }
  await one.init("first");
  await one.init("second");
  await one.init("longest timeout", { transactionTimeoutMs: MAX_TIMEOUT_MS });
  await one.waitForStableState("described");
  if (client.level >= EXPECTED_LEVEL) await testExpectedIdentity(client, one);
  await one.init("before a transaction");
  await one.add("partitions", { [TOPIC_A]: [0, 2] });
  await one.init("while it is open");
  await one.initWithRetries("once it is aborted");
  await one.waitForStableState("described after the abort");
  const { producerId, producerEpoch } = one;
  await one.add("partitions again", { [TOPIC_A]: [0] });
  const duplicate = new TransactionalProducer(client, "twin", one.transactionalId);
  await duplicate.initWithRetries("takes over");
  await one.add("fenced adds", { [TOPIC_A]: [1] });
  await one.end("fenced commits", true);
  await one.end("fenced aborts", false);
  if (client.level >= EXPECTED_LEVEL) await one.init("fenced inits", { producerId, producerEpoch });
  await duplicate.add("continues", { [TOPIC_A]: [1] });
  await duplicate.finish("commit", true);
  await duplicate.init("after a commit");
}

/**
 * A producer id and epoch in InitProducerId are accepted only if they are current or were just
 * bumped.
 */
async function testExpectedIdentity(
  client: ScenarioClient,
  one: TransactionalProducer,
): Promise<void> {
  const as = (label: string, producerId: number, producerEpoch: number) =>
    one.init(label, { producerId, producerEpoch });
  await as("as itself", one.producerId, one.producerEpoch);
  await as("previous epoch", one.producerId, one.producerEpoch - 1);
  await as("previous epoch, again", one.producerId, one.producerEpoch - 1);
  await as("epoch - 2", one.producerId, one.producerEpoch - 2);
  await as("future epoch", one.producerId, one.producerEpoch + 1);
  await as("another producer id", one.producerId + 1_000_000, one.producerEpoch);
  await as("producer id without an epoch", one.producerId, -1);
  await as("epoch without a producer id", -1, one.producerEpoch);
  await one.add("opened", { [TOPIC_A]: [0] });
  await as("while open, as another", one.producerId + 1_000_000, 0);
  const { producerId, producerEpoch } = one;
  await as("while open, as itself", producerId, producerEpoch);
  const body = {
    transactionalId: one.transactionalId,
    transactionTimeoutMs: 60_000,
    producerId,
    producerEpoch,
  };
  const response = await client.until(
    "as itself, once aborted",
    InitProducerId,
    body,
    ({ errorCode }) => errorCode !== 51,
  );
  if (response.errorCode === 0) one.producerEpoch = response.producerEpoch;
  await one.waitForStableState("then");
}

async function additions(client: ScenarioClient): Promise<void> {
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  const fresh = { [TOPIC_A]: [0] };
  await one.add("unknown id", fresh, one.as({ producerId: 7, producerEpoch: 0 }));
  await one.add("no id", fresh, one.as({ transactionalId: "" }));
  await one.init("init");
  for (const [name, producerEpoch] of boundaryCases(one.producerEpoch, -1, 32767)) {
    await one.add(`epoch ${name}`, fresh, one.as({ producerEpoch }));
  }
  await one.waitForStableState("opened");
  for (const producerId of [-1, 0, one.producerId + 1_000_000]) {
    await one.add(
      `producer ${producerId < 1 ? producerId : "another"}`,
      fresh,
      one.as({ producerId }),
    );
  }
  await one.add("no topics", {});
  await one.add("no partitions", { [TOPIC_A]: [] });
  await one.add("unknown topic", { "transactions-none": [0] });
  await one.add("invalid name", { "a b": [0] });
  await one.add("empty name", { "": [0] });
  await one.add("known and unknown", { [TOPIC_A]: [1, 9], "transactions-none": [0, 1] });
  await one.add("partition -1", { [TOPIC_A]: [-1] });
  await one.add("metadata topic", { "__cluster_metadata": [0] });
  await one.add("state topic", { "__transaction_state": [0] });
  await one.add("offsets topic", { "__consumer_offsets": [0] });
  await one.add("partition twice", { [TOPIC_A]: [3, 3] });
  await one.add("several", { [TOPIC_A]: [1, 2], [TOPIC_B]: [0, 1] });
  await one.add("the same again", { [TOPIC_B]: [1], [TOPIC_A]: [2] });
  await one.waitForStableState("described");
  await batches(client, one);
  await one.finish("commit", true);
  await one.add("previous epoch", fresh, one.as({ producerEpoch: one.producerEpoch - 1 }));
  await one.add("next transaction", fresh);
  await one.finish("abort", false);
}

/** Requests that only brokers send: batched transactions and partition verification. */
async function batches(client: ScenarioClient, one: TransactionalProducer): Promise<void> {
  if (client.level < 4) return;
  const two = new TransactionalProducer(client, "two", client.unique("two"));
  await two.init("init");
  const send = (label: string, ...all: Parameters<typeof addPartitionsRequest>[1]) =>
    client.send(`batch: ${label}`, AddPartitionsToTxn, addPartitionsRequest(client.level, all));
  const none = { transactionalId: client.unique("none"), producerId: 3, producerEpoch: 0 };
  const first = { [TOPIC_A]: [0] };
  await send("none");
  await send("verify an added partition", { ...one.identity, verifyOnly: true, partitions: first });
  const mixed = { [TOPIC_A]: [0, 1], "__consumer_offsets": [3] };
  await send("verify more", { ...one.identity, verifyOnly: true, partitions: mixed });
  await send("verify without an open transaction", {
    ...two.identity,
    verifyOnly: true,
    partitions: first,
  });
  await send("verify unknown id", { ...none, verifyOnly: true, partitions: first });
  await send("verify unknown topic", {
    ...one.identity,
    verifyOnly: true,
    partitions: { "transactions-none": [0] },
  });
  for (const [name, producerEpoch] of boundaryCases(one.producerEpoch)) {
    await send(`verify, epoch ${name}`, {
      ...one.as({ producerEpoch }),
      verifyOnly: true,
      partitions: first,
    });
  }
  await send("verify with another producer id", {
    ...one.as({ producerId: two.producerId }),
    verifyOnly: true,
    partitions: first,
  });
  await send(
    "two",
    { ...one.identity, partitions: first },
    { ...two.identity, partitions: { [TOPIC_B]: [0] } },
  );
  await send(
    "add, verify, unknown",
    { ...one.identity, partitions: first },
    { ...two.identity, verifyOnly: true, partitions: { [TOPIC_B]: [0, 1] } },
    { ...none, partitions: first },
  );
  await two.finish("ends", true);
  await send("verify a completed transaction", {
    ...two.identity,
    verifyOnly: true,
    partitions: { [TOPIC_B]: [0] },
  });
}

async function ends(client: ScenarioClient): Promise<void> {
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  await one.end("unknown id", true, one.as({ producerId: 7, producerEpoch: 0 }));
  await one.end("no id", true, one.as({ transactionalId: "" }));
  await one.init("init");
  await one.end("empty commit", true);
  await one.waitForStableState("empty commit: described");
  await one.end("empty abort", false);
  await one.waitForStableState("empty abort: described");
  await one.end("empty abort, again", false);
  await one.waitForStableState("empty abort, again: described");
  for (const committed of [true, false]) {
    const outcome = committed ? "commit" : "abort";
    await one.add(`${outcome}: add`, { [TOPIC_A]: [0, 1] });
    for (const [name, producerEpoch] of boundaryCases(one.producerEpoch, -1)) {
      if (name === "current") continue;
      await one.end(`${outcome}: epoch ${name}`, committed, one.as({ producerEpoch }));
    }
    const another = one.as({ producerId: one.producerId + 1_000_000 });
    await one.end(`${outcome}: another`, committed, another);
    const before = one.identity;
    await one.finish(outcome, committed);
    await one.end(`${outcome}: retry with the old epoch`, committed, before);
    await one.end(`${outcome}: opposite result with the old epoch`, !committed, before);
    await one.waitForStableState(`${outcome}: after the retries`);
    await one.end(`${outcome}: again`, committed);
    await one.waitForStableState(`${outcome}: again, described`);
    await one.end(`${outcome}: opposite result`, !committed);
    await one.waitForStableState(`${outcome}: opposite result, described`);
    await one.initWithRetries(`${outcome}: init`);
  }
}

export const IDENTITIES: readonly Scenario[] = [
  { title: "inits", levels: LEVELS, run: inits },
  { title: "additions", levels: LEVELS, run: additions },
  { title: "ends", levels: LEVELS, run: ends },
];
