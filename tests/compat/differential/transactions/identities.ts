/** Producer ids, epochs and fencing in InitProducerId, AddPartitionsToTxn and EndTxn. */
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import type { Conversation, Peer } from "../conversation.ts";
import { around } from "../groups/requests.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";
import { adding, LEVELS, TransactionalProducer } from "./transactional_producer.ts";

const MAX_TIMEOUT_MS = 900_000;
/**
 * Starting at this version, InitProducerId includes the current producer id and epoch (KIP-360).
 */
const EXPECTED_LEVEL = 3;

async function inits(peer: Peer): Promise<void> {
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  for (const transactionTimeoutMs of [0, -1, MAX_TIMEOUT_MS + 1]) {
    await one.init(`timeout ${transactionTimeoutMs}`, { transactionTimeoutMs });
  }
  await one.init("no id", { transactionalId: "" });
  await one.init("no id at all", { transactionalId: null });
  if (peer.level >= EXPECTED_LEVEL) {
    for (const [producerId, producerEpoch] of [[5, 0], [5, -1], [-1, 5], [-2, -2]]) {
      await one.init(`unknown id as ${producerId} ${producerEpoch}`, {
        producerId,
        producerEpoch,
        transactionalId: peer.own(`as ${producerId} ${producerEpoch}`),
      });
    }
  }
  await one.init("first");
  await one.init("second");
  await one.init("longest timeout", { transactionTimeoutMs: MAX_TIMEOUT_MS });
  await one.settle("described");
  if (peer.level >= EXPECTED_LEVEL) await expectations(peer, one);
  await one.init("before a transaction");
  await one.add("partitions", { [TOPIC_A]: [0, 2] });
  await one.init("while it is open");
  await one.initAtLast("once it is aborted");
  await one.settle("described after the abort");
  const { producerId, producerEpoch } = one;
  await one.add("partitions again", { [TOPIC_A]: [0] });
  const twin = new TransactionalProducer(peer, "twin", one.transactionalId);
  await twin.initAtLast("takes over");
  await one.add("fenced adds", { [TOPIC_A]: [1] });
  await one.end("fenced commits", true);
  await one.end("fenced aborts", false);
  if (peer.level >= EXPECTED_LEVEL) await one.init("fenced inits", { producerId, producerEpoch });
  await twin.add("continues", { [TOPIC_A]: [1] });
  await twin.finish("commit", true);
  await twin.init("after a commit");
}

/**
 * A producer id and epoch in InitProducerId are accepted only if they are current or were just
 * bumped.
 */
async function expectations(peer: Peer, one: TransactionalProducer): Promise<void> {
  const as = (label: string, producerId: number, producerEpoch: number) =>
    one.init(label, { producerId, producerEpoch });
  await as("as itself", one.producerId, one.producerEpoch);
  await as("previous epoch", one.producerId, one.producerEpoch - 1);
  await as("previous epoch, again", one.producerId, one.producerEpoch - 1);
  await as("epoch - 2", one.producerId, one.producerEpoch - 2);
  await as("future epoch", one.producerId, one.producerEpoch + 1);
  await as("another producer id", one.producerId + 1_000_000, one.producerEpoch);
  await as("half", one.producerId, -1);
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
  const answer = await peer.until(
    "as itself, once aborted",
    InitProducerId,
    body,
    ({ errorCode }) => errorCode !== 51,
  );
  if (answer.errorCode === 0) one.producerEpoch = answer.producerEpoch;
  await one.settle("then");
}

async function additions(peer: Peer): Promise<void> {
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  const fresh = { [TOPIC_A]: [0] };
  await one.add("unknown id", fresh, one.as({ producerId: 7, producerEpoch: 0 }));
  await one.add("no id", fresh, one.as({ transactionalId: "" }));
  await one.init("init");
  for (const [name, producerEpoch] of around(one.producerEpoch, -1, 32767)) {
    await one.add(`epoch ${name}`, fresh, one.as({ producerEpoch }));
  }
  await one.settle("opened");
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
  await one.settle("described");
  await batches(peer, one);
  await one.finish("commit", true);
  await one.add("previous epoch", fresh, one.as({ producerEpoch: one.producerEpoch - 1 }));
  await one.add("next transaction", fresh);
  await one.finish("abort", false);
}

/** Requests that only brokers send: batched transactions and partition verification. */
async function batches(peer: Peer, one: TransactionalProducer): Promise<void> {
  if (peer.level < 4) return;
  const two = new TransactionalProducer(peer, "two", peer.own("two"));
  await two.init("init");
  const ask = (label: string, ...all: Parameters<typeof adding>[1]) =>
    peer.ask(`batch: ${label}`, AddPartitionsToTxn, adding(peer.level, all));
  const none = { transactionalId: peer.own("none"), producerId: 3, producerEpoch: 0 };
  const first = { [TOPIC_A]: [0] };
  await ask("none");
  await ask("verify an added partition", { ...one.identity, verifyOnly: true, partitions: first });
  const mixed = { [TOPIC_A]: [0, 1], "__consumer_offsets": [3] };
  await ask("verify more", { ...one.identity, verifyOnly: true, partitions: mixed });
  await ask("verify without an open transaction", {
    ...two.identity,
    verifyOnly: true,
    partitions: first,
  });
  await ask("verify unknown id", { ...none, verifyOnly: true, partitions: first });
  await ask("verify unknown topic", {
    ...one.identity,
    verifyOnly: true,
    partitions: { "transactions-none": [0] },
  });
  for (const [name, producerEpoch] of around(one.producerEpoch)) {
    await ask(`verify, epoch ${name}`, {
      ...one.as({ producerEpoch }),
      verifyOnly: true,
      partitions: first,
    });
  }
  await ask("verify with another producer id", {
    ...one.as({ producerId: two.producerId }),
    verifyOnly: true,
    partitions: first,
  });
  await ask(
    "two",
    { ...one.identity, partitions: first },
    { ...two.identity, partitions: { [TOPIC_B]: [0] } },
  );
  await ask(
    "add, verify, unknown",
    { ...one.identity, partitions: first },
    { ...two.identity, verifyOnly: true, partitions: { [TOPIC_B]: [0, 1] } },
    { ...none, partitions: first },
  );
  await two.finish("ends", true);
  await ask("verify a completed transaction", {
    ...two.identity,
    verifyOnly: true,
    partitions: { [TOPIC_B]: [0] },
  });
}

async function ends(peer: Peer): Promise<void> {
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  await one.end("unknown id", true, one.as({ producerId: 7, producerEpoch: 0 }));
  await one.end("no id", true, one.as({ transactionalId: "" }));
  await one.init("init");
  await one.end("empty commit", true);
  await one.settle("empty commit: described");
  await one.end("empty abort", false);
  await one.settle("empty abort: described");
  await one.end("empty abort, again", false);
  await one.settle("empty abort, again: described");
  for (const committed of [true, false]) {
    const how = committed ? "commit" : "abort";
    await one.add(`${how}: add`, { [TOPIC_A]: [0, 1] });
    for (const [name, producerEpoch] of around(one.producerEpoch, -1)) {
      if (name === "right") continue;
      await one.end(`${how}: epoch ${name}`, committed, one.as({ producerEpoch }));
    }
    const another = one.as({ producerId: one.producerId + 1_000_000 });
    await one.end(`${how}: another`, committed, another);
    const before = one.identity;
    await one.finish(how, committed);
    await one.end(`${how}: retry with the old epoch`, committed, before);
    await one.end(`${how}: opposite result with the old epoch`, !committed, before);
    await one.settle(`${how}: after the retries`);
    await one.end(`${how}: again`, committed);
    await one.settle(`${how}: again, described`);
    await one.end(`${how}: opposite result`, !committed);
    await one.settle(`${how}: opposite result, described`);
    await one.initAtLast(`${how}: init`);
  }
}

export const IDENTITIES: readonly Conversation[] = [
  { title: "inits", levels: LEVELS, talk: inits },
  { title: "additions", levels: LEVELS, talk: additions },
  { title: "ends", levels: LEVELS, talk: ends },
];
