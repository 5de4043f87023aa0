/** Compares produce throughput with the runtime's limits: raw writes to a socket and to a file. */
import { withBareServer } from "../brokers/bare.ts";
import { fillPageCache } from "../page_cache.ts";
import { flood, produceClosedLoop } from "../loads/generator.ts";
import { RAW, Results } from "../results.ts";
import { rawAppend } from "../storage/raw.ts";
import {
  inRounds,
  type Load,
  MB,
  type Part,
  scaledTime,
  selectedLoads,
  withBrokers,
} from "./part.ts";
import { warmUp } from "./warm_up.ts";

const RECORD_BYTES = 1024;
const TIME = { warmupSeconds: 1, seconds: 5 } as const;
/** The default of `max.in.flight.requests.per.connection`. */
const IN_FLIGHT = 5;
const FILE_BYTES = 1_000_000_000;
const SINK_READ_BYTES = 256 * 1024;

interface LimitLoad extends Load {
  readonly recordsPerBatch: number;
}

const LOADS: readonly LimitLoad[] = [
  { name: "batches of 16 KiB", recordsPerBatch: 16 },
  { name: "batches of 1 MiB", recordsPerBatch: 1000 },
];

export const limit: Part = async (context) => {
  const time = scaledTime(context, TIME);
  const results = new Results(
    "Produce vs. raw I/O",
    "The built-in load generator produces on one connection as fast as the broker responds. " +
      "Raw is the same runtime doing only writes of the same size, either to a socket that " +
      "another process reads or appended to a file.",
    RAW,
  );
  await withBrokers(context, async (brokers) => {
    await warmUp(context, brokers);
    for (const { name, recordsPerBatch } of selectedLoads(context, LOADS)) {
      const writeBytes = RECORD_BYTES * recordsPerBatch;
      const sink = { name: `${name}, vs. a TCP sink`, unit: "MB/s", digits: 0 };
      const file = { name: `${name}, vs. a file`, unit: "MB/s", digits: 0 };
      await inRounds(context, [...brokers, RAW], async (broker, round, isMeasured) => {
        await fillPageCache(context.directory);
        if (typeof broker === "string") {
          const { megabytesPerSecond } = await withBareServer(
            SINK_READ_BYTES,
            ({ port }) => flood({ port, connections: 1, writeBytes, seconds: time.seconds }),
          );
          const bytes = new Uint8Array(writeBytes).fill(97);
          const seconds = rawAppend(context.directory, bytes, FILE_BYTES);
          if (!isMeasured) return;
          results.record(sink, RAW, megabytesPerSecond);
          results.record(file, RAW, FILE_BYTES / MB / seconds);
          return;
        }
        const topic = `limit-${recordsPerBatch}-${round}`;
        await broker.createTopic(topic);
        const { megabytesPerSecond } = await produceClosedLoop({
          port: broker.port,
          topics: [topic],
          partitions: 1,
          recordBytes: RECORD_BYTES,
          recordsPerBatch,
          partitionsPerRequest: 1,
          connections: 1,
          inFlight: IN_FLIGHT,
          acks: -1,
          ...time,
        });
        await broker.deleteTopic(topic);
        if (!isMeasured) return;
        for (const figure of [sink, file]) results.record(figure, broker.name, megabytesPerSecond);
      });
    }
  });
  return results;
};
