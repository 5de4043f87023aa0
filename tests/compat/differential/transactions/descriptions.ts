/** APIs 61, 65 and 66: describing producers and transactions. Also covers transaction timeouts. */
import { DescribeProducers } from "../../../../protocol/messages/61_describe_producers.ts";
import { DescribeTransactions } from "../../../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import type { Conversation, Peer } from "../conversation.ts";
import { versionsOf } from "../target.ts";
import { TOPIC_A, TOPIC_B } from "./setup.ts";
import { BUMP_LEVEL, SOME_LEVELS, TransactionalProducer } from "./transactional_producer.ts";

const STATES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "PrepareEpochFence",
];

async function descriptions(peer: Peer): Promise<void> {
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  const two = new TransactionalProducer(peer, "two", peer.own("two"));
  const describe = (label: string, ...transactionalIds: string[]) =>
    peer.ask(`described: ${label}`, DescribeTransactions, { transactionalIds });
  const ids = [one.transactionalId, two.transactionalId];
  await describe("none");
  await describe("unknown", ...ids, "");
  await lists("unknown", peer, one, two);
  await one.init("init");
  await two.init("init");
  await describe("fresh", ...ids);
  await lists("fresh", peer, one, two);
  await one.add("add", { [TOPIC_A]: [0, 3], [TOPIC_B]: [1] });
  await describe("open", ...ids);
  await describe("twice", ids[0], ids[0]);
  await lists("open", peer, one, two);
  await one.finish("commits", true);
  await two.add("add", { [TOPIC_A]: [1] });
  await two.finish("aborts", false);
  await describe("ended", ...ids);
  await lists("ended", peer, one, two);
}

async function lists(
  label: string,
  peer: Peer,
  ...producers: readonly TransactionalProducer[]
): Promise<void> {
  const [{ producerId }] = producers;
  const prefix = peer.own("").replaceAll(".", "\\.");
  for (const version of versionsOf(ListTransactions as never)) {
    const ask = (what: string, rest: object = {}) =>
      peer.ask(
        `listed, ${label}: ${what}`,
        ListTransactions,
        { stateFilters: [], producerIdFilters: [], ...rest },
        { version },
      );
    await ask("all");
    for (const state of STATES) await ask(state, { stateFilters: [state] });
    await ask("unknown states", { stateFilters: ["ongoing", "x", "", "Empty", "x"] });
    await ask("one producer", { producerIdFilters: [producerId, 999_999_999] });
    await ask("no producer", { producerIdFilters: [999_999_999] });
    await ask("producer and state", {
      producerIdFilters: [producerId],
      stateFilters: ["Ongoing", "CompleteAbort"],
    });
    if (version >= 1) {
      for (const durationFilter of [-2, -1, 0, 1_000_000]) {
        await ask(`duration ${durationFilter}`, { durationFilter });
      }
    }
    if (version < 2) continue;
    const patterns = { all: ".*", own: `${prefix}.*`, one: `${prefix}one`, part: "one", bad: "(" };
    for (const [name, transactionalIdPattern] of Object.entries(patterns)) {
      await ask(`pattern ${name}`, { transactionalIdPattern });
    }
    await ask("empty pattern", { transactionalIdPattern: "" });
  }
}

async function producersOf(peer: Peer): Promise<void> {
  const topic = await peer.topic("described", 2);
  const ask = (label: string, ...topics: [name: string, ...indexes: number[]][]) =>
    peer.ask(label, DescribeProducers, {
      topics: topics.map(([name, ...partitionIndexes]) => ({ name, partitionIndexes })),
    });
  await ask("none");
  await ask("no partitions", [topic]);
  await ask("no producers", [topic, 0, 1]);
  await ask("unknown partitions", [topic, 9, -1]);
  await ask("unknown topic", ["transactions-none", 0]);
  await ask("invalid name", ["a b", 0]);
  await ask("empty name", ["", 0]);
  await ask("valid and invalid", [topic, 0], ["transactions-none", 0]);
  await ask("twice", [topic, 0, 0], [topic, 0]);
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  await one.init("init");
  await one.write("writes", { [topic]: [0, 1] });
  await ask("open", [topic, 0, 1]);
  await one.finish("commits", true);
  await ask("ended", [topic, 0, 1]);
  await one.write("writes again", { [topic]: [1] });
  await ask("open again", [topic, 0, 1]);
  await one.finish("aborts", false);
  await ask("final state", [topic, 0, 1]);
}

/** A transaction times out. */
async function timeouts(peer: Peer): Promise<void> {
  const topic = await peer.topic("late", 1);
  const one = new TransactionalProducer(peer, "one", peer.own("one"));
  await one.init("init", { transactionTimeoutMs: 300 });
  await one.write("opens", { [topic]: [0] });
  await one.untilClosed("aborted");
  await peer.ask("producers", DescribeProducers, {
    topics: [{ name: topic, partitionIndexes: [0] }],
  });
  await one.produce("late", topic, 0);
  await one.add("late adds", { [topic]: [0] });
  await one.end("late commit", true);
  await one.end("late abort", false);
  await one.settle("described");
  if (peer.level >= 3) {
    const { producerId, producerEpoch } = one;
    await one.init("init as itself", { producerId, producerEpoch });
    await one.settle("as itself");
  }
  await one.init("init again");
  await one.write("continues", { [topic]: [0] });
  await one.finish("commits", true);
}

export const DESCRIPTIONS: readonly Conversation[] = [
  { title: "descriptions", levels: [3, BUMP_LEVEL], talk: descriptions },
  { title: "producers", levels: [3, BUMP_LEVEL], talk: producersOf },
  { title: "timeouts", levels: SOME_LEVELS, talk: timeouts },
];
