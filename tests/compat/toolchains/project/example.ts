/** Uses every entry point. It starts a broker unless BOOTSTRAP_SERVERS is set. */
import { deepEqual, equal, ok, rejects } from "node:assert";
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { startBroker } from "takhin";
import { Admin, Consumer, Producer } from "takhin/client";
import { defineTransform, testTransform } from "takhin/connect";
import { Queue } from "takhin/queue";
import { codec, topic, Topology } from "takhin/streams";

const CODECS = ["gzip", "snappy", "lz4", "zstd"] as const;
/** It exceeds `max.message.bytes` unless the library compresses it. */
const TEXT = "compressible ".repeat(100_000);

/** Sends a job through a topology to a worker. */
async function roundTrip(bootstrapServers: string, compression: typeof CODECS[number]) {
  const id = randomUUID();
  const options = { bootstrapServers, compression };
  const [input, output] = ["in", "out"].map((name) => new Queue<string>(`${id}-${name}`, options));
  await Promise.all([input.setup({ partitions: 1 }), output.setup({ partitions: 1 })]);
  await input.add(TEXT, { key: "k" });
  const topology = new Topology(id);
  topology.stream(topic(`${id}-in`, codec.string, codec.string))
    .map((text) => text.toUpperCase())
    .to(topic(`${id}-out`, codec.string, codec.string));
  const app = await topology.start({ ...options, logger: { info() {}, warn: console.warn } });
  const received = new Promise((resolve) => output.work((job) => resolve(job.data)));
  ok(await Promise.race([received, app.finished]) === TEXT.toUpperCase(), compression);
  await Promise.all([app.stop(), input.close(), output.close()]);
}

/** The topic comes from `takhin/streams`. In Jest, the buffer and the date come from another realm. */
async function useClient(bootstrapServers: string, compression: typeof CODECS[number]) {
  const texts = topic(randomUUID(), codec.bytes, codec.string);
  const admin = new Admin({ bootstrapServers });
  const producer = new Producer({ bootstrapServers, compression });
  await admin.createTopic(texts);
  const key = Buffer.from("k");
  await producer.send(texts, structuredClone({ key, value: TEXT, headers: { key } }));
  const from = structuredClone(new Date(1));
  const consumer = new Consumer({ bootstrapServers, topics: [texts], group: texts.name, from });
  for await (const record of consumer) {
    ok(record.value === TEXT, compression);
    equal(record.headers.key, "k");
    await consumer.commit(record);
    break;
  }
  ok((await admin.groupOffsets(texts.name)).some(({ offset }) => offset === 1));
  await Promise.all([admin.close(), producer.close()]);
}

/** In Jest, the results of Node.js functions come from another realm. */
async function useRuntimeValues(bootstrapServers: string) {
  const value = structuredClone({ at: new Date(1), bytes: new Uint8Array(1), tags: new Map() });
  const replace = defineTransform({ create: () => (record) => ({ ...record, value }) });
  const { records, rejected } = await testTransform(replace, [{ value: "old" }]);
  deepEqual(rejected, []);
  equal((records[0].value as typeof value).at.getTime(), 1);

  const queue = new Queue(randomUUID(), { bootstrapServers });
  await queue.setup({ partitions: 1 });
  await queue.add(structuredClone({ at: new Date(1), list: [{}] }));
  const error = await new Promise((onError) => queue.work(() => readFile("missing"), { onError }));
  equal((error as { code: string }).code, "ENOENT");
  await queue.close();
}

async function useMissingPeer(bootstrapServers: string) {
  const topology = new Topology(randomUUID());
  topology.table(topic("unused", codec.string, codec.string));
  await rejects(topology.start({ bootstrapServers, stateDirectory: "state" }), /npm install lmdb/);
}

export async function runExample(): Promise<void> {
  const broker = process.env.BOOTSTRAP_SERVERS ? null : await startBroker({ temporary: true });
  const servers = broker?.bootstrapServers ?? process.env.BOOTSTRAP_SERVERS!;
  try {
    const roundTrips = CODECS.flatMap((
      name,
    ) => [roundTrip(servers, name), useClient(servers, name)]);
    await Promise.all([...roundTrips, useRuntimeValues(servers), useMissingPeer(servers)]);
  } finally {
    await broker?.close();
  }
}
