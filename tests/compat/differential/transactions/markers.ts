/** WriteTxnMarkers (27): commit and abort markers, as written by coordinators and admin tools. */
import { WriteTxnMarkers } from "../../../../protocol/messages/27_write_txn_markers.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { DescribeProducers } from "../../../../protocol/messages/61_describe_producers.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { boundaryCases } from "../groups/requests.ts";
import { BUMP_LEVEL, type Partitions, TransactionalProducer } from "./transactional_producer.ts";

const MARKER_LEVELS = [1, 2];

interface MarkerDraft {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly partitions: Partitions;
  readonly committed?: boolean;
  readonly coordinatorEpoch?: number;
  readonly transactionVersion?: number;
}

/** Returns helpers that write markers and describe the producers of `topic`. */
function markerHelpers(client: ScenarioClient, topic: string) {
  const write = (label: string, ...drafts: MarkerDraft[]) =>
    client.send(label, WriteTxnMarkers, {
      markers: drafts.map((draft) => ({
        producerId: draft.producerId,
        producerEpoch: draft.producerEpoch,
        transactionResult: draft.committed ?? false,
        coordinatorEpoch: draft.coordinatorEpoch ?? 0,
        ...(client.level < 2 ? {} : { transactionVersion: draft.transactionVersion ?? 0 }),
        topics: Object.entries(draft.partitions).map(([name, partitionIndexes]) => ({
          name,
          partitionIndexes,
        })),
      })),
    });
  const producers = (label: string) =>
    client.send(`${label}: producers`, DescribeProducers, {
      topics: [{ name: topic, partitionIndexes: [0, 1, 2] }],
    });
  return { write, producers };
}

async function markers(client: ScenarioClient): Promise<void> {
  const topic = await client.topic("marked", 3);
  const here = { [topic]: [0] };
  const { write, producers } = markerHelpers(client, topic);
  const unknownProducer = { producerId: 5_000_000, producerEpoch: 0 };
  await write("none");
  await write("no partitions", { ...unknownProducer, partitions: {} });
  await write("unknown topic", { ...unknownProducer, partitions: { "transactions-none": [0] } });
  await write("unknown partitions", { ...unknownProducer, partitions: { [topic]: [9, -1] } });
  await write("valid and invalid", { ...unknownProducer, partitions: { [topic]: [0, 9] } });
  await write("unknown producer", { ...unknownProducer, partitions: here });
  await write("unknown producer again", { ...unknownProducer, partitions: here, committed: true });
  await producers("unknown producer");
  for (
    const [coordinatorEpoch, producerEpoch] of [[5, 0], [4, 0], [5, 2], [5, 1], [6, 3], [-1, 3]]
  ) {
    await write(`coordinator ${coordinatorEpoch}, epoch ${producerEpoch}`, {
      ...unknownProducer,
      producerEpoch,
      coordinatorEpoch,
      partitions: { [topic]: [1] },
    });
  }
  await producers("coordinators");
  await write("no producer", { producerId: -1, producerEpoch: -1, partitions: here });

  await transactionVersions(client, topic);

  const both = new TransactionalProducer(
    Object.create(client, { level: { value: BUMP_LEVEL } }) as ScenarioClient,
    "both",
    client.unique("both"),
  );
  await both.init("init");
  await both.write("opens", { [topic]: [0, 1] });
  await write(
    "two markers",
    { ...both.identity, partitions: { [topic]: [0] }, committed: true },
    { ...both.identity, producerEpoch: both.producerEpoch + 1, partitions: { [topic]: [1] } },
  );
  await write("offsets topic", {
    ...unknownProducer,
    partitions: { "__consumer_offsets": [0, 1] },
  });
  await write("state topic", { ...unknownProducer, partitions: { "__transaction_state": [0] } });
  await producers("final state");
  for (const partition of [0, 1, 2]) {
    await client.send(`log of ${partition}`, Fetch, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 1,
      topics: [{
        topic,
        partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1_000_000 }],
      }],
    }, { version: 12 });
  }
}

/** Writes markers for open transactions with each transaction version and with nearby epochs. */
async function transactionVersions(client: ScenarioClient, topic: string): Promise<void> {
  const { write, producers } = markerHelpers(client, topic);
  // Without an epoch bump, the final commit would be older than the last marker. Kafka then never
  // completes the transaction, and Takhin replaces the producer ID (ADR 63).
  const bumping = Object.create(client, { level: { value: BUMP_LEVEL } }) as ScenarioClient;
  for (const transactionVersion of [0, 1, 2, 3, -1]) {
    const name = `of version ${transactionVersion}`;
    const one = new TransactionalProducer(bumping, name, client.unique(name));
    await one.init("init");
    await one.write("opens", { [topic]: [2] });
    for (const [which, producerEpoch] of boundaryCases(one.producerEpoch, -1)) {
      await write(`${name}: epoch ${which}`, {
        ...one.identity,
        producerEpoch,
        transactionVersion,
        partitions: { [topic]: [2] },
      });
    }
    await producers(name);
    await one.end("commits anyway", true);
    await one.waitForStableState("settled");
    await producers(`${name}, ended`);
  }
}

export const MARKERS: readonly Scenario[] = [
  { title: "markers", levels: MARKER_LEVELS, run: markers },
];
