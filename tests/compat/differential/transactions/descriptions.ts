/** APIs 61, 65 and 66: describing producers and transactions. Also covers transaction timeouts. */
import { DescribeProducers } from "../../../../protocol/messages/61_describe_producers.ts";
import { DescribeTransactions } from "../../../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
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

async function descriptions(client: ScenarioClient): Promise<void> {
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  const two = new TransactionalProducer(client, "two", client.unique("two"));
  const describe = (label: string, ...transactionalIds: string[]) =>
    client.send(`described: ${label}`, DescribeTransactions, { transactionalIds });
  const ids = [one.transactionalId, two.transactionalId];
  await describe("none");
  await describe("unknown", ...ids, "");
  await lists("unknown", client, one, two);
  await one.init("init");
  await two.init("init");
  await describe("fresh", ...ids);
  await lists("fresh", client, one, two);
  await one.add("add", { [TOPIC_A]: [0, 3], [TOPIC_B]: [1] });
  await describe("open", ...ids);
  await describe("twice", ids[0], ids[0]);
  await lists("open", client, one, two);
  await one.finish("commits", true);
  await two.add("add", { [TOPIC_A]: [1] });
  await two.finish("aborts", false);
  await describe("ended", ...ids);
  await lists("ended", client, one, two);
}

async function lists(
  label: string,
  client: ScenarioClient,
  ...producers: readonly TransactionalProducer[]
): Promise<void> {
  const [{ producerId }] = producers;
  const prefix = client.unique("").replaceAll(".", "\\.");
  for (const version of versionsOf(ListTransactions as never)) {
    const send = (what: string, rest: object = {}) =>
      client.send(
        `listed, ${label}: ${what}`,
        ListTransactions,
        { stateFilters: [], producerIdFilters: [], ...rest },
        { version },
      );
    await send("all");
    for (const state of STATES) await send(state, { stateFilters: [state] });
    await send("unknown states", { stateFilters: ["ongoing", "x", "", "Empty", "x"] });
    await send("one producer", { producerIdFilters: [producerId, 999_999_999] });
    await send("no producer", { producerIdFilters: [999_999_999] });
    await send("producer and state", {
      producerIdFilters: [producerId],
      stateFilters: ["Ongoing", "CompleteAbort"],
    });
    if (version >= 1) {
      for (const durationFilter of [-2, -1, 0, 1_000_000]) {
        await send(`duration ${durationFilter}`, { durationFilter });
      }
    }
    if (version < 2) continue;
    const patterns = { all: ".*", own: `${prefix}.*`, one: `${prefix}one`, part: "one", bad: "(" };
    for (const [name, transactionalIdPattern] of Object.entries(patterns)) {
      await send(`pattern ${name}`, { transactionalIdPattern });
    }
    await send("empty pattern", { transactionalIdPattern: "" });
  }
}

async function producersOf(client: ScenarioClient): Promise<void> {
  const topic = await client.topic("described", 2);
  const send = (label: string, ...topics: [name: string, ...indexes: number[]][]) =>
    client.send(label, DescribeProducers, {
      topics: topics.map(([name, ...partitionIndexes]) => ({ name, partitionIndexes })),
    });
  await send("none");
  await send("no partitions", [topic]);
  await send("no producers", [topic, 0, 1]);
  await send("unknown partitions", [topic, 9, -1]);
  await send("unknown topic", ["transactions-none", 0]);
  await send("invalid name", ["a b", 0]);
  await send("empty name", ["", 0]);
  await send("valid and invalid", [topic, 0], ["transactions-none", 0]);
  await send("twice", [topic, 0, 0], [topic, 0]);
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  await one.init("init");
  await one.write("writes", { [topic]: [0, 1] });
  await send("open", [topic, 0, 1]);
  await one.finish("commits", true);
  await send("ended", [topic, 0, 1]);
  await one.write("writes again", { [topic]: [1] });
  await send("open again", [topic, 0, 1]);
  await one.finish("aborts", false);
  await send("final state", [topic, 0, 1]);
}

/** A transaction times out. */
async function timeouts(client: ScenarioClient): Promise<void> {
  const topic = await client.topic("late", 1);
  const one = new TransactionalProducer(client, "one", client.unique("one"));
  await one.init("init", { transactionTimeoutMs: 300 });
  await one.write("opens", { [topic]: [0] });
  await one.untilClosed("aborted");
  await client.send("producers", DescribeProducers, {
    topics: [{ name: topic, partitionIndexes: [0] }],
  });
  await one.produce("late", topic, 0);
  await one.add("late adds", { [topic]: [0] });
  await one.end("late commit", true);
  await one.end("late abort", false);
  await one.waitForStableState("described");
  if (client.level >= 3) {
    const { producerId, producerEpoch } = one;
    await one.init("init as itself", { producerId, producerEpoch });
    await one.waitForStableState("as itself");
  }
  await one.init("init again");
  await one.write("continues", { [topic]: [0] });
  await one.finish("commits", true);
}

export const DESCRIPTIONS: readonly Scenario[] = [
  { title: "descriptions", levels: [3, BUMP_LEVEL], run: descriptions },
  { title: "producers", levels: [3, BUMP_LEVEL], run: producersOf },
  { title: "timeouts", levels: SOME_LEVELS, run: timeouts },
];
