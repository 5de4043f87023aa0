/** Measures throughput by record size, batch size, partition count and connection count. */
import { fillPageCache } from "../page_cache.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { Results } from "../results.ts";
import { inRounds, type Load, type Part, scaledTime, selectedLoads, withBrokers } from "./part.ts";
import { TYPICAL_LOAD, warmUp } from "./warm_up.ts";

const BATCH_BYTES = TYPICAL_LOAD.recordBytes * TYPICAL_LOAD.recordsPerBatch;
const TIME = { warmupSeconds: 1, seconds: 3 } as const;

interface Sweep {
  /** The plot's file name. */
  readonly name: string;
  readonly label: string;
  readonly loads: readonly (Load & { readonly x: number; readonly changes: Partial<Shape> })[];
}

type Shape = { [K in keyof typeof TYPICAL_LOAD]: number };

const sweep = (
  parameter: string,
  label: string,
  values: readonly number[],
  changes: (x: number) => Partial<Shape>,
): Sweep => ({
  name: `throughput-by-${parameter.replaceAll(" ", "-")}`,
  label,
  loads: values.map((x) => ({ name: `${parameter} ${x}`, x, changes: changes(x) })),
});

const SWEEPS: readonly Sweep[] = [
  sweep("record size", "bytes per record", [100, 1000, 10_000, 100_000], (recordBytes) => ({
    recordBytes,
    recordsPerBatch: Math.max(1, Math.floor(BATCH_BYTES / recordBytes)),
  })),
  sweep("batch size", "records per batch (1,000 B each)", [1, 4, 16, 64, 256, 1000], (each) => ({
    recordsPerBatch: each,
  })),
  sweep("partitions", "partitions", [1, 10, 100, 1000], (partitions) => ({ partitions })),
  sweep("connections", "connections (one in-flight request each)", [1, 4, 16, 64, 256], (each) => ({
    connections: each,
    inFlight: 1,
  })),
];

export const throughput: Part = async (context) => {
  const time = scaledTime(context, TIME);
  const results = new Results(
    "Produce throughput by workload",
    `Built-in load generator with acks=all, ${time.seconds} s per round. Unless noted: one ` +
      `partition, one connection, ${TYPICAL_LOAD.inFlight} in-flight requests, and one batch of ` +
      `${TYPICAL_LOAD.recordsPerBatch} records of ${TYPICAL_LOAD.recordBytes} B per request.`,
  );
  await withBrokers(context, async (brokers) => {
    await warmUp(context, brokers);
    for (const { name, label, loads } of SWEEPS) {
      const selected = selectedLoads(context, loads);
      for (const load of selected) {
        await inRounds({ ...context, warmupRounds: 0 }, brokers, async (broker, round) => {
          await fillPageCache(context.directory);
          const topic = `${load.name.replaceAll(" ", "-")}-${round}`;
          const shape = { ...TYPICAL_LOAD, ...load.changes };
          await broker.createTopic(topic, shape.partitions);
          const { megabytesPerSecond } = await produceClosedLoop({
            ...shape,
            ...time,
            port: broker.port,
            topics: [topic],
            partitionsPerRequest: 1,
            acks: -1,
          });
          await broker.deleteTopic(topic);
          results.record({ name: load.name, unit: "MB/s" }, broker.name, megabytesPerSecond);
        });
      }
      if (selected.length < 2) continue;
      results.plot({
        name,
        title: `Throughput by ${name.replace("throughput-by-", "").replaceAll("-", " ")}`,
        x: { label, log: true },
        y: { label: "MB/s" },
        lines: [{ points: selected.map(({ x, name }) => ({ x, figure: name })) }],
      });
    }
  });
  return results;
};
