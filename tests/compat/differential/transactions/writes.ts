/** Transactional records: what Produce accepts, and what consumers see at each isolation level. */
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../../protocol/messages/02_list_offsets.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { DescribeProducers } from "../../../../protocol/messages/61_describe_producers.ts";
import type { BatchOptions } from "../../../../protocol/records/builder.ts";
import { BASE_TIME, join, someBatch } from "../batches.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { boundaryCases } from "../groups/requests.ts";
import { UNKNOWN_ID, versionsOf } from "../target.ts";
import { BUMP_LEVEL, LEVELS, TransactionalProducer } from "./transactional_producer.ts";

const PRODUCE_LEVELS = [3, 8, 10, 11, 12, 13];
/** Starting at this version, Produce adds partitions to the transaction (KIP-890). */
const ADDING_PRODUCE = 12;
/** Starting at this version, Produce identifies topics by id. */
const ID_PRODUCE = 13;

const FETCH_BYTES = 1_000_000;

/** Produces arbitrary batches in the level's Produce version. */
class Writer {
  /** Sends all other requests, in the versions that match the Produce version. */
  readonly producer: TransactionalProducer;

  constructor(
    readonly client: ScenarioClient,
    name: string,
    private readonly topics: ReadonlyMap<string, string>,
  ) {
    const clientLevel = client.level >= ADDING_PRODUCE ? BUMP_LEVEL : 3;
    const others = Object.create(client, { level: { value: clientLevel } }) as ScenarioClient;
    this.producer = new TransactionalProducer(others, name, client.unique(name));
  }

  send(
    label: string,
    partitions: readonly (readonly [topic: string, index: number, records: Uint8Array])[],
    transactionalId: string | null = this.producer.transactionalId,
    acks = -1,
  ) {
    const { level } = this.client;
    return this.client.send(
      `${this.producer.name}: ${label}`,
      Produce,
      {
        transactionalId,
        acks,
        timeoutMs: 5_000,
        topicData: partitions.map(([name, index, records]) => ({
          ...(level < ID_PRODUCE ? { name } : { topicId: this.topics.get(name) ?? UNKNOWN_ID }),
          partitionData: [{ index, records }],
        })),
      },
      { version: level },
    );
  }

  batch(baseSequence: number, options: BatchOptions = {}, count = 2): Uint8Array {
    const { producerId, producerEpoch } = this.producer;
    const defaults = { transactional: true, producerId, producerEpoch, baseSequence };
    return someBatch(count, { ...defaults, ...options });
  }

  /** Adds partitions explicitly if this Produce version does not add them. */
  async add(label: string, topic: string, ...indexes: number[]): Promise<void> {
    if (this.client.level < ADDING_PRODUCE) await this.producer.add(label, { [topic]: indexes });
  }
}

async function topicOf(client: ScenarioClient, name: string, partitions: number) {
  const topic = await client.topic(name, partitions);
  return { topic, ids: new Map([[topic, await client.target.topicId(topic)]]) };
}

async function produces(client: ScenarioClient): Promise<void> {
  const { topic, ids } = await topicOf(client, "written", 4);
  const writer = new Writer(client, "one", ids);
  const { producer } = writer;
  const into = (label: string, records: Uint8Array, index = 0, id?: string | null) =>
    writer.send(label, [[topic, index, records]], id);

  producer.producerId = 4_000_000_000;
  producer.producerEpoch = 0;
  await into("unknown id", writer.batch(0));
  await producer.init("init");
  await into("not added", writer.batch(0), 3);
  await producer.waitForStableState("not added: described");
  await writer.add("add", topic, 0, 1);
  await into("another transactional id", writer.batch(0), 0, client.unique("another"));
  await into("without id", writer.batch(0), 0, null);
  await into("empty id", writer.batch(0), 0, "");
  await into("not transactional", writer.batch(0, { transactional: false }));
  await into("without producer", writer.batch(-1, { producerId: -1, producerEpoch: -1 }));
  await into("control", writer.batch(0, { control: true }));
  await into("first", writer.batch(0));
  await into("not transactional, during a transaction", writer.batch(2, { transactional: false }));
  await into("next", writer.batch(2));
  await into("duplicate", writer.batch(2));
  await into("gap", writer.batch(9));
  await into("second partition, not from 0", writer.batch(5), 1);
  await into("second partition", writer.batch(0), 1);
  for (const [name, producerEpoch] of boundaryCases(producer.producerEpoch, -1)) {
    if (name !== "current") await into(`epoch ${name}`, writer.batch(4, { producerEpoch }));
  }
  for (const [name, producerEpoch] of boundaryCases(producer.producerEpoch)) {
    await into(`epoch ${name}, from 0`, writer.batch(0, { producerEpoch }), 2);
  }
  await writer.send("two partitions", [
    [topic, 0, writer.batch(4)],
    [topic, 1, writer.batch(2)],
  ]);
  await writer.send("one added, one not", [
    [topic, 0, writer.batch(6)],
    [topic, 3, writer.batch(0)],
  ]);
  await writer.send("one known, one not", [
    [topic, 0, writer.batch(8)],
    [topic, 9, writer.batch(0)],
  ]);
  const other = writer.batch(0, { producerId: producer.producerId + 1_000_000 });
  await writer.send("of two producers", [[topic, 0, writer.batch(10)], [topic, 1, other]]);
  await writer.send("two batches", [[topic, 0, join(writer.batch(10), writer.batch(12))]]);
  await writer.send("acks 1", [[topic, 0, writer.batch(10)]], producer.transactionalId, 1);
  await producer.waitForStableState("written: described");
  await state("written", client, topic, 4);
  const before = { producerEpoch: producer.producerEpoch };
  await producer.finish("commit", true);
  await into("duplicate of a committed batch", writer.batch(10, before));
  await into("late", writer.batch(12, before));
  await into("not added again", writer.batch(12));
  await into("not added again, from 0", writer.batch(0));
  await producer.waitForStableState("not added again: described");
  await writer.add("second: add", topic, 0);
  await into("second: first", writer.batch(client.level < ADDING_PRODUCE ? 12 : 2));
  await producer.finish("abort", false);
  await state("ended", client, topic, 4);
}

/** Compares each partition's producer state and its end offset at both isolation levels. */
async function state(
  label: string,
  client: ScenarioClient,
  topic: string,
  count: number,
): Promise<void> {
  const indexes = Array.from({ length: count }, (_, i) => i);
  await client.send(`${label}: producers`, DescribeProducers, {
    topics: [{ name: topic, partitionIndexes: indexes }],
  });
  for (const isolationLevel of [0, 1]) {
    await client.send(`${label}: ends at isolation ${isolationLevel}`, ListOffsets, {
      replicaId: -1,
      isolationLevel,
      topics: [{
        name: topic,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex, timestamp: -1 })),
      }],
    }, { version: 9 });
  }
}

async function isolation(client: ScenarioClient): Promise<void> {
  const { topic, ids } = await topicOf(client, "read", 1);
  const names = ["one", "two", "three"];
  const [one, two, three] = names.map((name) =>
    new TransactionalProducer(client, name, client.unique(name))
  );
  for (const each of [one, two, three]) await each.init("init");
  const here = { [topic]: [0] };
  await reads("empty", client, topic, ids);
  await plain("plain", client, topic);
  await one.write("opens", here);
  await reads("one open", client, topic, ids);
  await plain("plain during a transaction", client, topic);
  await two.write("opens", here);
  await three.write("opens", here);
  await one.finish("aborts", false);
  await reads("one aborted, two open", client, topic, ids);
  await three.finish("commits", true);
  await reads("a later one committed", client, topic, ids);
  await one.write("opens again", here);
  await two.finish("aborts", false);
  await reads("all but the last ended", client, topic, ids);
  await one.finish("commits", true);
  await two.write("opens again", here);
  await two.produce("more", topic, 0);
  await two.finish("aborts again", false);
  await reads("all ended", client, topic, ids);
  await client.send("deletes", DeleteRecords, {
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 7 }] }],
    timeoutMs: 5_000,
  });
  await reads("after deletion", client, topic, ids);
}

async function plain(label: string, client: ScenarioClient, name: string): Promise<void> {
  await client.send(label, Produce, {
    acks: -1,
    timeoutMs: 5_000,
    topicData: [{ name, partitionData: [{ index: 0, records: someBatch(1) }] }],
  }, { version: 9 });
}

/** Reads offsets and records at both isolation levels. The highest level uses every API version. */
async function reads(
  label: string,
  client: ScenarioClient,
  topic: string,
  ids: ReadonlyMap<string, string>,
): Promise<void> {
  const isFull = client.level === LEVELS.at(-1);
  const newest = (versions: number[]) => isFull ? versions : versions.slice(-1);
  for (const isolationLevel of [0, 1]) {
    const at = `${label}, isolation ${isolationLevel}`;
    for (const version of newest(versionsOf(Fetch as never))) {
      for (const fetchOffset of [0, 2, 5, 8, 99]) {
        await client.send(`${at}, from ${fetchOffset}`, Fetch, {
          maxWaitMs: 0,
          minBytes: 0,
          maxBytes: FETCH_BYTES,
          isolationLevel,
          topics: [{
            topic,
            topicId: ids.get(topic),
            partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES }],
          }],
        }, { version });
      }
    }
    for (const version of newest(versionsOf(ListOffsets as never))) {
      if (version < 2) continue;
      for (const timestamp of [-1, -2, -3, BASE_TIME, BASE_TIME + 1, BASE_TIME + 9]) {
        if (timestamp === -3 && version < 7) continue;
        const when = timestamp < 0 ? timestamp : `+${timestamp - BASE_TIME}`;
        await client.send(`${at}, offset at ${when}`, ListOffsets, {
          replicaId: -1,
          isolationLevel,
          topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }],
        }, { version });
      }
    }
  }
}

export const WRITES: readonly Scenario[] = [
  { title: "produces", levels: PRODUCE_LEVELS, run: produces },
  { title: "isolation", levels: [3, BUMP_LEVEL], run: isolation },
];
