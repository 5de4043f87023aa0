/**
 * `compaction`: both brokers compact copies of a log directory written by Apache Kafka, with every
 * codec and with committed and aborted transactions. The results must match batch by batch. Then
 * each broker opens the logs that the other compacted.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { listOffset } from "../../../client/consumer/reader.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { readTestArchive } from "../../../lib/testing/testdata.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { ProgramError } from "../../support/processes/spawn.ts";
import { readPartition } from "../../support/records.ts";
import { produceRecords } from "../../support/topics.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { copyDirectory, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";

const ARCHIVE = "kafka_4_3_1/logs.tar.gz";

/** The partition count of each topic. */
const TOPICS = {
  none: 3,
  gzip: 1,
  snappy: 1,
  lz4: 1,
  zstd: 1,
  logappend: 1,
  txn: 1,
  compacted: 1,
};
const PARTITIONS = Object.entries(TOPICS).flatMap(([topic, count]) =>
  Array.from({ length: count }, (_, partition) => ({ topic, partition }))
);

/**
 * Every log is eligible for cleaning, every record rolls a segment, and the second pass removes
 * tombstones.
 */
const TOPIC_CONFIG = "min.cleanable.dirty.ratio=0,segment.ms=1,delete.retention.ms=1";
/** Applied last, so that a single pass compacts all existing records. */
const POLICY = "cleanup.policy=compact";
const NODE_CONFIG = { "log.cleaner.backoff.ms": "200", "log.segment.delete.delay.ms": "0" };

const PASSES = 2;

/** The key of the records that roll a segment. */
const ROLL_KEY = new TextEncoder().encode("roll");

/** The timeout and poll interval for compacting all topics. */
const TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 100;

type Start = (site: NodeSite) => Promise<RunningNode>;

async function site(name: string): Promise<NodeSite> {
  return await createSite(await emptyDirectory(dataDirectory(`compaction/${name}`)), NODE_CONFIG);
}

async function unpack(directory: string): Promise<void> {
  for (const [path, bytes] of await readTestArchive(ARCHIVE)) {
    const target = joinPath(directory, path.slice(path.indexOf("/") + 1));
    await Deno.mkdir(target.slice(0, target.lastIndexOf("/")), { recursive: true });
    await Deno.writeFile(target, bytes);
  }
}

export async function compaction(report: Report, tools: KafkaTools): Promise<void> {
  const kafka = await site("kafka");
  const takhin = await site("takhin");
  for (const { data } of [kafka, takhin]) await unpack(data);
  for (let pass = 1; pass <= (report.isSmall ? 1 : PASSES); pass++) {
    const done = await report.check(`both brokers compact all topics, pass ${pass}`, async () => {
      const nowMs = Date.now();
      await compact(startKafka, kafka, tools, pass, nowMs);
      await compact(startTakhin, takhin, tools, pass, nowMs);
    });
    if (!done) return;
    for (const { topic, partition } of PARTITIONS) {
      const name = `${topic}-${partition}`;
      await report.check(`${name} is identical after pass ${pass}`, async () => {
        const theirs = await linesOf(joinPath(kafka.data, name));
        const ours = await linesOf(joinPath(takhin.data, name));
        requireSame(ours.join("\n"), theirs.join("\n"), name);
        return `${theirs.length} lines`;
      });
    }
  }
  await exchange("Apache Kafka", startKafka, takhin, "Takhin", startTakhin, report);
  if (report.isSmall) return report.notRun("reading Kafka's compacted logs; the second pass");
  await exchange("Takhin", startTakhin, kafka, "Apache Kafka", startKafka, report);
}

async function compact(
  start: Start,
  at: NodeSite,
  tools: KafkaTools,
  pass: number,
  nowMs: number,
): Promise<void> {
  await using node = await start(at);
  const ends = await withClient(node, async (client) => {
    if (pass === 1) await configure(node, tools, TOPIC_CONFIG);
    const ends = new Map<string, number>();
    for (const { topic, partition } of PARTITIONS) {
      ends.set(`${topic} ${partition}`, await listOffset(client, topic, partition, -1));
      await roll(client, topic, partition, nowMs);
    }
    if (pass === 1) await configure(node, tools, POLICY);
    return ends;
  });
  const deadline = Date.now() + TIMEOUT_MS;
  const checkpoint = joinPath(at.data, "cleaner-offset-checkpoint");
  for (;;) {
    const lines = (await Deno.readTextFile(checkpoint)).split("\n");
    const isDone = [...ends].every(([name, end]) => lines.includes(`${name} ${end}`));
    if (isDone) break;
    if (Date.now() > deadline) {
      throw new ProgramError(`${node.name} timed out compacting; cleaner checkpoint: ${lines}`);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  await node.stop();
}

async function withClient<T>(
  node: RunningNode,
  run: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "compaction" });
  try {
    return await run(client);
  } finally {
    client.close();
  }
}

async function configure(node: RunningNode, tools: KafkaTools, config: string): Promise<void> {
  for (const topic of Object.keys(TOPICS)) {
    await tools.mustRun("kafka-configs", [
      "--bootstrap-server",
      node.bootstrap,
      "--alter",
      "--entity-type",
      "topics",
      "--entity-name",
      topic,
      "--add-config",
      config,
    ]);
  }
}

/** Produces a record that rolls the active segment. */
async function roll(
  client: ClusterClient,
  topic: string,
  partition: number,
  timestamp: number,
): Promise<void> {
  await produceRecords(client, topic, [{ key: ROLL_KEY, value: ROLL_KEY, timestamp }], partition);
}

function isRoll(batch: BatchView): boolean {
  const [record] = readRecords(batch);
  return record?.key?.toHex() === ROLL_KEY.toHex();
}

/** Describes a partition's closed segments and their contents. */
async function linesOf(directory: string): Promise<string[]> {
  const names = [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
  const logs = names.filter((name) => name.endsWith(".log"));
  const lines: string[] = [];
  for (const log of logs.slice(0, -1)) {
    const base = log.slice(0, -".log".length);
    lines.push(base);
    const bytes = await Deno.readFile(joinPath(directory, log));
    for (const batch of batchesOf(bytes)) {
      // These records may have the broker's log append time.
      if (isRoll(batch)) lines.push(`the record that rolled the segment, at ${batch.baseOffset}`);
      else lines.push(headerLine(batch), ...batch.isControl ? [] : recordLines(batch));
    }
    const index = await Deno.readFile(joinPath(directory, `${base}.txnindex`)).catch(() => null);
    if (index !== null) lines.push(`aborted transactions ${index.toHex()}`);
  }
  return lines;
}

/**
 * Omits the delete horizon and the fields that depend on it, because they differ between the
 * brokers.
 */
function headerLine(batch: BatchView): string {
  const { baseOffset, lastOffset, leaderEpoch, recordCount, attributes, maxTimestamp } = batch;
  const { producerId, producerEpoch, baseSequence } = batch;
  return JSON.stringify({
    baseOffset,
    lastOffset,
    leaderEpoch,
    recordCount,
    attributes,
    maxTimestamp,
    producerId,
    producerEpoch,
    baseSequence,
    isValid: batch.isValid,
  });
}

function recordLines(batch: BatchView): string[] {
  return readRecords(batch).map(({ offset, timestamp, key, value, headers }) =>
    JSON.stringify([
      offset,
      timestamp,
      key?.toHex() ?? null,
      value?.toHex() ?? null,
      headers.map(([name, text]) => [name.toHex(), text?.toHex() ?? null]),
    ])
  );
}

/** Opens compacted logs with both brokers, which must return the same records. */
async function exchange(
  otherName: string,
  other: Start,
  { data }: NodeSite,
  ownerName: string,
  owner: Start,
  report: Report,
): Promise<void> {
  const copy = await site(`${ownerName.toLowerCase().replace(" ", "-")}-opened`);
  await report.check(`${otherName} reads the logs that ${ownerName} compacted`, async () => {
    await copyDirectory(data, copy.data);
    const expected = await readAll(owner, copy);
    requireSame(await readAll(other, copy), expected, "all records");
    return `${expected.split("\n").length} records`;
  });
}

async function readAll(start: Start, at: NodeSite): Promise<string> {
  await using node = await start(at);
  const lines = await withClient(node, async (client) => {
    const all: string[] = [];
    for (const { topic, partition } of PARTITIONS) {
      const from = await listOffset(client, topic, partition, -2);
      const records = await readPartition(client, topic, partition, from);
      all.push(...records.map((record) => `${topic} ${JSON.stringify(record)}`));
    }
    return all;
  });
  await node.stop();
  return lines.join("\n");
}
