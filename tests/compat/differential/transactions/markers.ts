/** WriteTxnMarkers (27): commit and abort markers, as written by coordinators and admin tools. */
import { WriteTxnMarkers } from "../../../../protocol/messages/27_write_txn_markers.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { DescribeProducers } from "../../../../protocol/messages/61_describe_producers.ts";
import type { Conversation, Peer } from "../conversation.ts";
import { around } from "../groups/requests.ts";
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

async function markers(peer: Peer): Promise<void> {
  const topic = await peer.topic("marked", 3);
  const here = { [topic]: [0] };
  const write = (label: string, ...drafts: MarkerDraft[]) =>
    peer.ask(label, WriteTxnMarkers, {
      markers: drafts.map((draft) => ({
        producerId: draft.producerId,
        producerEpoch: draft.producerEpoch,
        transactionResult: draft.committed ?? false,
        coordinatorEpoch: draft.coordinatorEpoch ?? 0,
        ...(peer.level < 2 ? {} : { transactionVersion: draft.transactionVersion ?? 0 }),
        topics: Object.entries(draft.partitions).map(([name, partitionIndexes]) => ({
          name,
          partitionIndexes,
        })),
      })),
    });
  const producers = (label: string) =>
    peer.ask(`${label}: producers`, DescribeProducers, {
      topics: [{ name: topic, partitionIndexes: [0, 1, 2] }],
    });
  const stranger = { producerId: 5_000_000, producerEpoch: 0 };
  await write("none");
  await write("no partitions", { ...stranger, partitions: {} });
  await write("unknown topic", { ...stranger, partitions: { "transactions-none": [0] } });
  await write("unknown partitions", { ...stranger, partitions: { [topic]: [9, -1] } });
  await write("valid and invalid", { ...stranger, partitions: { [topic]: [0, 9] } });
  await write("unknown producer", { ...stranger, partitions: here });
  await write("unknown producer again", { ...stranger, partitions: here, committed: true });
  await producers("stranger");
  for (
    const [coordinatorEpoch, producerEpoch] of [[5, 0], [4, 0], [5, 2], [5, 1], [6, 3], [-1, 3]]
  ) {
    await write(`coordinator ${coordinatorEpoch}, epoch ${producerEpoch}`, {
      ...stranger,
      producerEpoch,
      coordinatorEpoch,
      partitions: { [topic]: [1] },
    });
  }
  await producers("coordinators");
  await write("no producer", { producerId: -1, producerEpoch: -1, partitions: here });

  for (const [i, transactionVersion] of [0, 1, 2, 3, -1].entries()) {
    const name = `of version ${transactionVersion}`;
    const others = Object.create(peer, { level: { value: i % 2 === 0 ? 3 : BUMP_LEVEL } }) as Peer;
    const one = new TransactionalProducer(others, name, peer.own(name));
    await one.init("init");
    await one.write("opens", { [topic]: [2] });
    for (const [which, producerEpoch] of around(one.producerEpoch, -1)) {
      await write(`${name}: epoch ${which}`, {
        ...one.identity,
        producerEpoch,
        transactionVersion,
        partitions: { [topic]: [2] },
      });
    }
    await producers(name);
    await one.end("commits anyway", true);
    await one.settle("settled");
    await producers(`${name}, ended`);
  }
  const both = new TransactionalProducer(
    Object.create(peer, { level: { value: BUMP_LEVEL } }) as Peer,
    "both",
    peer.own("both"),
  );
  await both.init("init");
  await both.write("opens", { [topic]: [0, 1] });
  await write(
    "two markers",
    { ...both.identity, partitions: { [topic]: [0] }, committed: true },
    { ...both.identity, producerEpoch: both.producerEpoch + 1, partitions: { [topic]: [1] } },
  );
  await write("offsets topic", { ...stranger, partitions: { "__consumer_offsets": [0, 1] } });
  await write("state topic", { ...stranger, partitions: { "__transaction_state": [0] } });
  await producers("final state");
  for (const partition of [0, 1, 2]) {
    await peer.ask(`log of ${partition}`, Fetch, {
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

export const MARKERS: readonly Conversation[] = [
  { title: "markers", levels: MARKER_LEVELS, talk: markers },
];
