/**
 * Runs the tools behind `kafka-producer-perf-test.sh` and `kafka-consumer-perf-test.sh` with
 * default client configs.
 */
import type { Broker } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { lastMatch } from "../programs.ts";

type Address = Pick<Broker, "address">;

interface Tool {
  readonly name: string;
  /** Matches the last line of output and captures the MB/s. */
  readonly summary: RegExp;
}

const PRODUCER: Tool = {
  name: "ProducerPerformance",
  summary: /steady state records sent, [\d.]+ records\/sec \(([\d.]+) MB\/sec\)/g,
};

/** start.time, end.time, data.consumed.in.MB, MB.sec, ..., rebalance.time.ms, fetch.time.ms, fetch.MB.sec, ... */
const CONSUMER: Tool = {
  name: "ConsumerPerformance",
  summary: /^\d{4}-.*, ([\d.]+), [\d.]+\s*$/gm,
};

/** The tools report MiB but label it MB. */
const MB_PER_MIB = 1024 * 1024 / 1_000_000;

async function measure(
  { name, summary }: Tool,
  kafka: Kafka,
  broker: Address,
  topic: string,
  recordCount: number,
  extraArgs: readonly string[] = [],
): Promise<number> {
  const load = ["--topic", topic, "--num-records", String(recordCount), ...extraArgs];
  const output = await kafka.tool(name, ["--bootstrap-server", broker.address, ...load]);
  return Number(lastMatch(name, output, summary)[1]) * MB_PER_MIB;
}

/** The fraction of records that is excluded while the JIT compiles the client. */
const WARMUP_FRACTION = 0.5;

export interface ProducerLoad {
  readonly topic: string;
  readonly recordCount: number;
  readonly recordBytes: number;
  readonly acks: "1" | "all";
  /** Additional client properties, as `key=value`. */
  readonly client?: readonly string[];
}

/**
 * Produces records without throttling. Returns the MB/s after the warm-up. Throws `ProgramError` if
 * the tool fails.
 */
export function producerPerformance(
  kafka: Kafka,
  broker: Address,
  { topic, recordCount, recordBytes, acks, client = [] }: ProducerLoad,
): Promise<number> {
  return measure(PRODUCER, kafka, broker, topic, recordCount, [
    "--record-size",
    String(recordBytes),
    "--throughput",
    "-1",
    "--warmup-records",
    String(Math.floor(recordCount * WARMUP_FRACTION)),
    "--command-property",
    `acks=${acks}`,
    ...client,
  ]);
}

/**
 * Consumes a topic from the beginning. Returns MB/s, excluding the rebalance time. Throws
 * `ProgramError` if the tool fails.
 */
export function consumerPerformance(
  kafka: Kafka,
  broker: Address,
  topic: string,
  recordCount: number,
  client: readonly string[] = [],
): Promise<number> {
  const extraArgs = client.flatMap((property) => ["--command-property", property]);
  return measure(CONSUMER, kafka, broker, topic, recordCount, extraArgs);
}
