/** Measures throughput by batch size and connection count. */
import { produceClosedLoop } from "../loads/generator.ts";
import { Results } from "../results.ts";
import {
  inRounds,
  type Load,
  type Part,
  scaledTime,
  selectedLoads,
  withoutWarmup,
  withWarmBrokers,
} from "./part.ts";
import { TYPICAL_LOAD } from "./warm_up.ts";

const TIME = { warmupSeconds: 0.5, seconds: 1.5 } as const;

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
  sweep("batch size", "records per batch (1,000 B each)", [1, 16, 1000], (each) => ({
    recordsPerBatch: each,
  })),
  sweep("connections", "connections (one in-flight request each)", [1, 16, 256], (each) => ({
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
  await withWarmBrokers(context, async (brokers) => {
    for (const { name, label, loads } of SWEEPS) {
      const selected = selectedLoads(context, loads);
      for (const load of selected) {
        await inRounds(withoutWarmup(context), brokers, async (broker, round) => {
          using _memory = context.supplyWarmMemory();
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
