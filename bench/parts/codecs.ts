/** Measures the CPU cost of compressed and encrypted batches, on the event loop and in total. */
import { Compression, type CompressionId } from "../../protocol/records/compression/compression.ts";
import type { Broker, Configs } from "../brokers/broker.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { atMost, KAFKA, Results } from "../results.ts";
import { type CpuCost, cpuFigure, eventLoopFigure, startCpuMeter } from "./cpu.ts";
import {
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaledSeconds,
  withWarmBrokers,
} from "./part.ts";

const SECONDS = 1.5;
const SHAPE = {
  recordBytes: 512,
  recordsPerBatch: 256,
  partitions: 4,
  partitionsPerRequest: 1,
  connections: 4,
  inFlight: 5,
  acks: -1,
  warmupSeconds: 0,
} as const;

const EVENT_LOOP_RATIO = atMost(1.5);
const CPU_CHANGE = atMost(1.15);

interface CodecLoad extends Load {
  readonly compression: CompressionId;
  readonly configs?: Configs;
  readonly isTakhinOnly?: true;
}

const UNCOMPRESSED: CodecLoad = { name: "uncompressed", compression: Compression.NONE };
const LOADS: readonly CodecLoad[] = [
  { name: "gzip", compression: Compression.GZIP },
  { name: "snappy", compression: Compression.SNAPPY },
  { name: "lz4", compression: Compression.LZ4 },
  { name: "zstd", compression: Compression.ZSTD },
  {
    name: "lz4 recompressed to zstd",
    compression: Compression.LZ4,
    configs: { "compression.type": "zstd" },
  },
  {
    name: "encrypted at rest",
    compression: Compression.NONE,
    configs: { "takhin.encryption": "true" },
    isTakhinOnly: true,
  },
];

async function measure(
  context: PartContext,
  broker: Broker,
  round: number,
  { name, compression, configs }: CodecLoad,
): Promise<CpuCost & { readonly megabytesPerSecond: number }> {
  using _memory = context.supplyWarmMemory();
  const topic = `${name.replaceAll(" ", "-")}-${round}`;
  await broker.createTopic(topic, SHAPE.partitions, configs);
  const cpuPerGib = startCpuMeter(broker);
  const { megabytesPerSecond, totalBytes } = await produceClosedLoop({
    ...SHAPE,
    port: broker.port,
    topics: [topic],
    seconds: scaledSeconds(context, SECONDS),
    json: { compression },
  });
  const cost = cpuPerGib(totalBytes);
  await broker.deleteTopic(topic);
  return { ...cost, megabytesPerSecond };
}

export const codecs: Part = async (context) => {
  const results = new Results(
    "Compression and encryption",
    `${SHAPE.connections} connections send prebuilt batches of ${SHAPE.recordsPerBatch} JSON ` +
      `records of ${SHAPE.recordBytes} B (128 KiB) to one partition each, for ` +
      `${scaledSeconds(context, SECONDS)} s per round. All figures refer to uncompressed bytes.`,
  );
  // The other workloads are compared with the uncompressed one, so it always runs.
  const loads = [UNCOMPRESSED, ...LOADS.filter(({ name }) => name.includes(context.only))];
  await withWarmBrokers(
    context,
    (brokers) =>
      inRounds(context, brokers, async (broker, round, isMeasured) => {
        let uncompressed = NaN;
        for (const load of loads) {
          if (load.isTakhinOnly && broker.name === KAFKA) continue;
          const { name } = load;
          const { total, eventLoop, megabytesPerSecond } = await measure(
            context,
            broker,
            round,
            load,
          );
          if (!isMeasured) continue;
          results.record({ name, unit: "MB/s", digits: 0 }, broker.name, megabytesPerSecond);
          results.record({ ...cpuFigure(name), change: CPU_CHANGE }, broker.name, total);
          if (eventLoop === null) continue;
          results.record(eventLoopFigure(name), broker.name, eventLoop);
          if (load === UNCOMPRESSED) {
            uncompressed = eventLoop;
            continue;
          }
          const ratio = { name: `${name}: event loop CPU / uncompressed`, unit: "x", digits: 2 };
          results.record(
            { ...ratio, target: EVENT_LOOP_RATIO },
            broker.name,
            eventLoop / uncompressed,
          );
        }
      }),
  );
  return results;
};
