/** APIs 0 and 22: which batches are appended, and the errors for all others. */
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../../protocol/messages/02_list_offsets.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  rewriteBatchHeader,
} from "../../../../protocol/records/batch.ts";
import {
  compress,
  Compression,
  type CompressionId,
} from "../../../../protocol/records/compression/compression.ts";
import { BASE_TIME, join, RECORD_SETS, someBatch } from "../batches.ts";
import { type Target, UNKNOWN_ID, versionsOf } from "../target.ts";
import { createTopic, deleteTopics, fill } from "../topics_setup.ts";

/** Versions used for every record set: those around a change in codecs or errors. */
const VERSIONS = [3, 6, 7, 8, 9, 12, 13];

/** One version for each encoding of null records. */
const NULL_VERSIONS = [3, 13];

const PRODUCER_ID_ATTEMPTS_MAX = 2_000;
const PRODUCER_ID_POLL_MS = 25;

interface Part {
  index: number;
  records: Uint8Array | null;
}

class RequestSender {
  private readonly ids = new Map<string, string>();

  constructor(readonly target: Target) {}

  async create(name: string, configs: Record<string, string> = {}, partitions = 1): Promise<void> {
    await createTopic(this.target, name, { partitions, configs });
    this.ids.set(name, await this.target.topicId(name));
  }

  topic(version: number, name: string, partitionData: Part[]): object {
    return version < 13
      ? { name, partitionData }
      : { topicId: this.ids.get(name) ?? UNKNOWN_ID, partitionData };
  }

  send(label: string, version: number, topicData: object[], rest: object = {}) {
    const body = { acks: -1, timeoutMs: 10_000, topicData, ...rest };
    return this.target.send(label, Produce, version, body);
  }

  async sendToTopic(
    label: string,
    versions: readonly number[],
    name: string,
    records: Part["records"],
  ) {
    for (const version of versions) {
      await this.send(`${label} into ${name}`, version, [
        this.topic(version, name, [{ index: 0, records }]),
      ]);
    }
  }
}

/** Returns a batch of three records whose bytes are encoded by `compressed`. */
function batchWith(
  compression: CompressionId,
  compressed: (records: Uint8Array) => Uint8Array,
): Uint8Array {
  const plain = new BatchView(someBatch(3));
  const records = compressed(plain.bytes.subarray(BATCH_HEADER_BYTES));
  const bytes = join(new Uint8Array(BATCH_HEADER_BYTES), records);
  const { recordCount, maxTimestamp } = plain;
  rewriteBatchHeader(bytes, plain, {
    compression,
    recordCount,
    maxTimestamp,
    deleteHorizonMs: null,
  });
  return bytes;
}

/**
 * Returns a batch with an LZ4 frame of one uncompressed block. `header` is the frame descriptor in
 * hex.
 */
function lz4Frame(header: string): Uint8Array {
  return batchWith(Compression.LZ4, (records) => {
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, 0x80000000 + records.length, true);
    return join(Uint8Array.fromHex(`04224d18${header}`), length, records, new Uint8Array(4));
  });
}

const followedBy = (compression: CompressionId, rest: (data: Uint8Array) => Uint8Array) =>
  batchWith(compression, (records) => {
    const data = compress(compression, records);
    return join(data, rest(data));
  });

/** Compressed data that third-party clients may send. The Java client cannot read some of it. */
const COMPRESSED_SETS: Record<string, Uint8Array> = {
  "lz4, independent blocks": lz4Frame("604082"),
  "lz4, dependent blocks": lz4Frame("4040c0"),
  "lz4, reserved flag": lz4Frame("6240f0"),
  "lz4, dictionary": lz4Frame("6140a1"),
  "lz4, version 2": lz4Frame("a0400f"),
  "lz4, block size 3": lz4Frame("6030d4"),
  "lz4, wrong header checksum": lz4Frame("604083"),
  "lz4, wrong content size": lz4Frame("6840630000000000000038"),
  ...Object.fromEntries(
    (["gzip", "snappy", "lz4", "zstd"] as const).flatMap((name) => {
      const codec = Compression[name.toUpperCase() as Uppercase<typeof name>];
      return [
        [`${name}, followed by a copy`, followedBy(codec, (data) => data)],
        [`${name}, followed by padding`, followedBy(codec, () => new Uint8Array(40))],
        [`${name}, followed by an empty stream`, followedBy(codec, () => compress(codec, join()))],
      ];
    }),
  ),
};

const SMALLEST = -(2n ** 63n);

/** Record timestamps to test, as Unix time in milliseconds. */
const TIMES: readonly bigint[] = [
  SMALLEST,
  SMALLEST + 1n,
  // The difference from the current time overflows for the first (2020), but not the second (2096).
  SMALLEST + 1_600_000_000_000n,
  SMALLEST + 4_000_000_000_000n,
  -(2n ** 62n),
  -(2n ** 53n),
  -2n,
  -1n,
  0n,
  1n,
  2n ** 53n,
  2n ** 62n,
  -SMALLEST - 1n,
];

/** Returns a batch of one record, with `time` as its base and max timestamp. */
function batchAt(time: bigint, compression: CompressionId): Uint8Array {
  const batch = new BatchView(someBatch(1, { compression }));
  for (const at of [27, 35]) batch.view.setBigInt64(at, time);
  batch.updateCrc();
  return batch.bytes;
}

export async function testProduce(target: Target): Promise<void> {
  const sender = new RequestSender(target);
  const topics: [string, Record<string, string>][] = [
    ["produce-plain", {}],
    ["produce-compact", { "cleanup.policy": "compact" }],
    ["produce-appendtime", { "message.timestamp.type": "LogAppendTime" }],
    ["produce-gzip", { "compression.type": "gzip" }],
    ["produce-uncompressed", { "compression.type": "uncompressed" }],
    ["produce-strict", {
      "message.timestamp.before.max.ms": "86400000",
      "message.timestamp.after.max.ms": "3600000",
    }],
  ];
  for (const [name, configs] of topics) await sender.create(name, configs);
  for (const [label, records] of Object.entries(RECORD_SETS)) {
    if (records === null) {
      // Kafka never responds, so each of these cases runs until the timeout.
      await sender.sendToTopic(label, NULL_VERSIONS, "produce-plain", records);
      continue;
    }
    await sender.sendToTopic(label, VERSIONS, "produce-plain", records);
    for (const [name] of topics.slice(1)) await sender.sendToTopic(label, [9], name, records);
  }
  for (const [label, records] of Object.entries(COMPRESSED_SETS)) {
    await sender.sendToTopic(label, [7, 9], "produce-plain", records);
    await sender.sendToTopic(label, [9], "produce-gzip", records);
  }
  for (const time of TIMES) {
    for (const [name] of topics) {
      await sender.sendToTopic(`time ${time}`, [9], name, batchAt(time, Compression.NONE));
      await sender.sendToTopic(`gzip, time ${time}`, [9], name, batchAt(time, Compression.GZIP));
    }
  }
  // Only one batch may have the max timestamp: if two shared a millisecond, the lookup would return
  // the first.
  await fill(target, "produce-appendtime", 0, [someBatch(1), someBatch(1)]);
  for (const [name] of topics) await testLog(sender, name);
  await testRequests(sender);
  await testSizes(sender);
  await testSequences(sender);
  await testInitProducerId(target);
  await deleteTopics(target, topics.map(([name]) => name));
}

/** Compares the resulting offsets and log contents. */
async function testLog({ target }: RequestSender, name: string): Promise<void> {
  for (const timestamp of [-1, -2, -3, -4, -5, 0, BASE_TIME, BASE_TIME + 2]) {
    const partitions = [{ partitionIndex: 0, timestamp }];
    await target.send(`of ${name} at ${timestamp}`, ListOffsets, 9, {
      replicaId: -1,
      topics: [{ name, partitions }],
    });
  }
  await target.send(`all of ${name}`, Fetch, 12, {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [{
      topic: name,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e7 }],
    }],
  });
}

async function testRequests(sender: RequestSender): Promise<void> {
  await sender.create("produce-two", {}, 2);
  const records = someBatch(2);
  for (const version of versionsOf(Produce)) {
    const topic = (name: string, ...parts: number[]) =>
      sender.topic(version, name, parts.map((index) => ({ index, records })));
    const send = (label: string, topics: object[], rest: object = {}) =>
      sender.send(label, version, topics, rest);
    await send("no topics", []);
    await send("no partitions", [topic("produce-two")]);
    await send("two partitions", [topic("produce-two", 0, 1)]);
    await send("partition twice", [topic("produce-two", 0, 0)]);
    await send("topic twice", [topic("produce-two", 0), topic("produce-two", 1)]);
    await send("partition 2", [topic("produce-two", 2)]);
    await send("partition -1", [topic("produce-two", -1)]);
    await send("unknown topic", [topic("produce-none", 0)]);
    await send("known and unknown", [topic("produce-two", 0, 7), topic("produce-none", 0)]);
    await send("invalid name", [topic("a b", 0)]);
    await send("empty name", [topic("", 0)]);
    for (const acks of [1, 2, -2, 100]) {
      await send(`acks ${acks}`, [topic("produce-two", 0)], { acks });
    }
    for (const timeoutMs of [0, -1, 1]) {
      await send(`timeout ${timeoutMs}`, [topic("produce-two", 0)], { timeoutMs });
    }
    await send("valid and corrupt", [sender.topic(version, "produce-two", [
      { index: 0, records },
      { index: 1, records: RECORD_SETS["invalid CRC"] },
    ])]);
    await send("metadata topic", [topic("__cluster_metadata", 0)]);
    await send("transactional id, plain batch", [topic("produce-two", 0)], {
      transactionalId: "produce-tx",
    });
    await send("empty transactional id", [topic("produce-two", 0)], { transactionalId: "" });
  }
  await deleteTopics(sender.target, ["produce-two"]);
}

async function testSizes(sender: RequestSender): Promise<void> {
  await sender.create("produce-small", { "max.message.bytes": "500" });
  await sender.create("produce-segment", {
    "segment.bytes": "1048576",
    "max.message.bytes": "5000000",
  });
  for (const version of VERSIONS) {
    const send = (label: string, name: string, records: Uint8Array) =>
      sender.send(label, version, [sender.topic(version, name, [{ index: 0, records }])]);
    await send("small", "produce-small", someBatch(2));
    await send("above the limit", "produce-small", someBatch(10));
    await send("second above the limit", "produce-small", join(someBatch(1), someBatch(10)));
    await send("compressed below the limit", "produce-small", someBatch(20, { compression: 4 }));
  }
  const large = someBatch(20_000);
  await sender.sendToTopic("larger than a segment", [9], "produce-segment", large);
  for (const name of ["produce-small", "produce-segment"]) await testLog(sender, name);
  await deleteTopics(sender.target, ["produce-small", "produce-segment"]);
}

async function testSequences(sender: RequestSender): Promise<void> {
  for (const version of [3, 8, 9, 13]) {
    const name = `produce-sequence-${version}`;
    await sender.create(name);
    const send = (
      label: string,
      producerId: number,
      producerEpoch: number,
      baseSequence: number,
      count = 2,
    ) =>
      sender.send(`sequences: ${label}`, version, [
        sender.topic(version, name, [{
          index: 0,
          records: someBatch(count, { producerId, producerEpoch, baseSequence }),
        }]),
      ]);
    await send("first of a producer", 5000, 0, 0);
    await send("next", 5000, 0, 2);
    await send("duplicate", 5000, 0, 2);
    await send("older duplicate", 5000, 0, 0);
    await send("gap", 5000, 0, 7);
    await send("overlap", 5000, 0, 3);
    await send("duplicate of another size", 5000, 0, 2, 1);
    for (let i = 0; i < 6; i++) await send(`more ${i}`, 5000, 0, 4 + 2 * i);
    await send("duplicate out of the window", 5000, 0, 0);
    await send("fifth duplicate", 5000, 0, 6);
    await send("new epoch", 5000, 1, 0);
    await send("old epoch", 5000, 0, 16);
    await send("newer epoch, not from 0", 5000, 2, 5);
    await send("epoch after that", 5000, 2, 0);
    await send("unknown producer, not from 0", 5001, 0, 5);
    await send("unknown producer, next", 5001, 0, 7);
    await send("unknown producer, epoch 3", 5002, 3, 0);
    await send("largest sequence", 5003, 0, 2147483646);
    await send("wrapped", 5003, 0, 0);
    await send("negative sequence", 5004, 0, -2);
    await testLog(sender, name);
    await deleteTopics(sender.target, [name]);
  }
}

/** Kafka returns COORDINATOR_LOAD_IN_PROGRESS until it has its first block of producer ids. */
export async function untilProducerIds(target: Target): Promise<void> {
  const body = { transactionalId: null, transactionTimeoutMs: 60_000 };
  for (let attempt = 0; attempt < PRODUCER_ID_ATTEMPTS_MAX; attempt++) {
    if ((await target.get(InitProducerId, 4, body)).errorCode === 0) return;
    await new Promise((resolve) => setTimeout(resolve, PRODUCER_ID_POLL_MS));
  }
  throw new Error(`${target.name}: timed out waiting for a producer id`);
}

async function testInitProducerId(target: Target): Promise<void> {
  await untilProducerIds(target);
  await target.sendAllVersions("plain", InitProducerId, {
    transactionalId: null,
    transactionTimeoutMs: 60_000,
  });
  for (const transactionTimeoutMs of [0, -1, 2147483647]) {
    await target.sendAllVersions(`timeout ${transactionTimeoutMs}`, InitProducerId, {
      transactionalId: null,
      transactionTimeoutMs,
    });
  }
  await target.sendAllVersions("empty id", InitProducerId, {
    transactionalId: "",
    transactionTimeoutMs: 60_000,
  });
  const identities: [number, number][] = [[4000, 0], [4000, -1], [-1, 5], [-2, 0], [4000, 32767], [
    1e9,
    3,
  ]];
  for (const [producerId, producerEpoch] of identities) {
    await target.sendAllVersions(
      `given ${producerId} ${producerEpoch}`,
      InitProducerId,
      (version) =>
        version < 3
          ? null
          : { transactionalId: null, transactionTimeoutMs: 60_000, producerId, producerEpoch },
    );
  }
}
