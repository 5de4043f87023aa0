/** The memory and the promotion time of a mirror with many partitions. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { cpuSeconds, memoryUsage } from "../brokers/process_usage.ts";
import { createBatch } from "../micro/records.ts";
import { type Load, MIB, type PartContext, scaled, scaledSeconds } from "../parts/part.ts";
import { atMost, below, type Results, TAKHIN, type Target } from "../results.ts";
import { runMirror, TOPIC_CONFIGS, withPair } from "./pair.ts";

const PARTITIONS = 5000;
const TOPICS_PER_REQUEST = 1000;
const RECORD_BYTES = 1000;
const PRODUCE_TIMEOUT_MS = 60_000;
/** Covers two copies of the configs and group offsets. */
const IDLE_SECONDS = 10;

interface Layout extends Load {
  readonly topics: number;
  readonly partitionsEach: number;
}

export const layouts = (context: PartContext): Layout[] => [
  { name: "one topic", topics: 1, partitionsEach: scaled(context, PARTITIONS) },
  { name: "many topics", topics: scaled(context, PARTITIONS), partitionsEach: 1 },
];

export const describePartitions = (context: PartContext): string =>
  `- **${
    scaled(context, PARTITIONS)
  } partitions** with one record each are mirrored from another Takhin ` +
  "node, as one topic and as one topic each (one round). Memory is VmRSS after " +
  `${
    scaledSeconds(context, IDLE_SECONDS)
  } idle seconds. It is compared with the source before the ` +
  "mirror starts, which has the same partitions as ordinary topics, and with the empty node. " +
  "The promotion is the whole command, including its 3 s wait for a quiet source.";

async function produceToAll(client: ClusterClient, names: string[]): Promise<void> {
  const records = createBatch(RECORD_BYTES, 1);
  const topicData = (await client.metadata(names)).topics.map(({ name, topicId, partitions }) => ({
    name: name!,
    topicId,
    partitionData: partitions.map(({ partitionIndex: index }) => ({ index, records })),
  }));
  const { responses } = await client.request(Produce, {
    acks: -1,
    timeoutMs: PRODUCE_TIMEOUT_MS,
    topicData,
  });
  for (const { errorCode } of responses.flatMap((each) => each.partitionResponses)) {
    requireNoError(errorCode);
  }
}

async function fill(source: Broker, { topics, partitionsEach }: Layout): Promise<void> {
  const remaining = Array.from({ length: topics }, (_, i) => `topic-${i}`);
  while (remaining.length > 0) {
    const names = remaining.splice(0, TOPICS_PER_REQUEST);
    await source.createTopics(names, partitionsEach, TOPIC_CONFIGS);
    await source.withClient((client) => produceToAll(client, names));
  }
}

const residentMib = ({ pid }: Broker): number => memoryUsage(pid).residentBytes / MIB;

export function measurePartitions(
  context: PartContext,
  layout: Layout,
  results: Results,
): Promise<void> {
  const record = (name: string, unit: string, value: number, target?: Target): void =>
    results.record({ name: `${layout.name}: ${name}`, unit, target }, TAKHIN, value);
  const idleSeconds = scaledSeconds(context, IDLE_SECONDS);
  return withPair(context, { ...context.brokers[0], name: "source" }, async (pair) => {
    const { source, target } = pair;
    await fill(source, layout);
    await sleep(idleSeconds * 1000);
    const [ordinaryMib, emptyMib] = [source, target].map(residentMib);
    await runMirror(pair, "start", "--source", source.address);
    await runMirror(pair, "status", "--wait");
    const cpuBefore = cpuSeconds(target.pid);
    await sleep(idleSeconds * 1000);
    record("idle CPU", "%", 100 * (cpuSeconds(target.pid) - cpuBefore) / idleSeconds);
    record("memory above ordinary topics", "MiB", residentMib(target) - ordinaryMib, atMost(150));
    record("memory above the empty node", "MiB", residentMib(target) - emptyMib);
    const startMs = performance.now();
    await runMirror(pair, "promote", "--all-topics");
    record("promotion", "s", (performance.now() - startMs) / 1000, below(30, "under 30 s"));
  });
}
