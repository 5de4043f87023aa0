/**
 * Runs consumers that repeatedly read the tail of a log, which a broker may serve from memory.
 * There is one for the Java client (`WindowConsumer.java`) and one for librdkafka
 * (`window_consumer.c`).
 */
import { joinPath } from "../../lib/fs/files.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Broker } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { lastMatch } from "../programs.ts";
import { compileWithRdkafka } from "./rdkafka.ts";

export interface Window {
  readonly topic: string;
  /** The offset range in partition 0. `first` is inclusive and `end` is exclusive. */
  readonly first: number;
  readonly end: number;
  readonly passes: number;
}

const SUMMARY = /(\d+) bytes in (\d+) us/g;

const argumentsOf = (broker: Broker, { topic, first, end, passes }: Window): string[] => [
  broker.address,
  topic,
  ...[first, end, passes].map(String),
];

/** Bytes per microsecond equal megabytes per second. */
function megabytesPerSecond(program: string, output: string): number {
  const [, bytes, us] = lastMatch(program, output, SUMMARY);
  return Number(bytes) / Number(us);
}

/** Returns MB/s. Throws `ProgramError`. */
export async function javaConsumeWindow(
  kafka: Kafka,
  broker: Broker,
  window: Window,
): Promise<number> {
  const source = joinPath(PROJECT, "bench/loads/WindowConsumer.java");
  const output = await kafka.program(source, argumentsOf(broker, window));
  return megabytesPerSecond("WindowConsumer", output);
}

/** Returns MB/s. Throws `ProgramError`. */
export async function rdkafkaConsumeWindow(broker: Broker, window: Window): Promise<number> {
  const program = await compileWithRdkafka(joinPath(PROJECT, "bench/loads/window_consumer.c"));
  return megabytesPerSecond(
    "window_consumer",
    await outputOf([program, ...argumentsOf(broker, window)]),
  );
}
