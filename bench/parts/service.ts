/** Measures the CPU time per record of a typical service: small batches on many partitions. */
import { joinPath } from "../../lib/fs/files.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Broker } from "../brokers/broker.ts";
import { cpuSeconds, mainThreadSeconds } from "../brokers/process_usage.ts";
import { compileWithRdkafka } from "../loads/rdkafka.ts";
import { atMostOfKafka, KAFKA, Results } from "../results.ts";
import { inRounds, type Part, scaledTime, type Time, withWarmBrokers } from "./part.ts";

const PARTITIONS = 200;
const PRODUCERS = 4;
const CONSUMERS = 2;
const RECORDS_PER_SECOND = 5000;

/** The clients need this long to connect and to get their producer IDs. */
const WARMUP_SECONDS_MIN = 2;

const CPU = { name: "CPU per record", unit: "µs", digits: 0, target: atMostOfKafka(0.4) };
const EVENT_LOOP = { name: "event loop CPU per record", unit: "µs", digits: 0 };

/** Returns microseconds per record. Throws `ProgramError` if a consumer misses a record. */
async function measure(
  program: string,
  { address, pid }: Broker,
  topic: string,
  { warmupSeconds, seconds }: Time,
): Promise<{ total: number; eventLoop: number }> {
  const warmup = Math.max(WARMUP_SECONDS_MIN, warmupSeconds);
  const sizes = [PARTITIONS, PRODUCERS, CONSUMERS, RECORDS_PER_SECOND, warmup, seconds].map(String);
  await using load = new RunningProgram("service_load", [program, address, topic, ...sizes]);
  await load.waitForLine(/^measuring/);
  const [total, eventLoop] = [cpuSeconds(pid), mainThreadSeconds(pid)];
  const records = Number((await load.waitForLine(/^measured/)).split(" ")[1]);
  return {
    total: (cpuSeconds(pid) - total) * 1e6 / records,
    eventLoop: (mainThreadSeconds(pid) - eventLoop) * 1e6 / records,
  };
}

export const service: Part = async (context) => {
  const program = await compileWithRdkafka(joinPath(PROJECT, "bench/loads/service_load.c"));
  const time = scaledTime(context, { warmupSeconds: 5, seconds: 10 });
  const results = new Results(
    "Service workload",
    `${PRODUCERS} idempotent librdkafka producers spread ${RECORDS_PER_SECOND} keyed, ` +
      `lz4-compressed records per second over ${PARTITIONS} partitions for ${time.seconds} s. ` +
      `Each of ${CONSUMERS} librdkafka consumers tails all partitions, without a fetch session.`,
  );
  await withWarmBrokers(context, async (brokers) => {
    await inRounds(context, brokers, async (broker, round, isMeasured) => {
      const topic = `service-${round}`;
      await broker.createTopic(topic, PARTITIONS);
      const { total, eventLoop } = await measure(program, broker, topic, time);
      await broker.deleteTopic(topic);
      if (!isMeasured) return;
      results.record(CPU, broker.name, total);
      if (broker.name !== KAFKA) results.record(EVENT_LOOP, broker.name, eventLoop);
    });
  });
  return results;
};
