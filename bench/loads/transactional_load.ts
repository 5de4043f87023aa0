/** Runs a transactional producer on Kafka's Java client (`TransactionalLoad.java`). */
import { joinPath } from "../../lib/fs/files.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Broker } from "../brokers/broker.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { lastMatch } from "../programs.ts";

export interface TransactionalLoadOptions {
  readonly topic: string;
  readonly transactionalId: string;
  readonly seconds: number;
  readonly commitIntervalMs: number;
  readonly recordBytes: number;
}

export interface TransactionalResult {
  readonly megabytesPerSecond: number;
  /** The latency of `commitTransaction()`. */
  readonly commitP50Ms: number;
  readonly commitP99Ms: number;
}

const SUMMARY = /(\d+) bytes\/s, (\d+) us 50th, (\d+) us 99th, \d+ commits/g;

/** Throws `ProgramError` if the program fails. */
export async function transactionalLoad(
  kafka: Kafka,
  broker: Broker,
  { topic, transactionalId, seconds, commitIntervalMs, recordBytes }: TransactionalLoadOptions,
): Promise<TransactionalResult> {
  const output = await kafka.program(joinPath(PROJECT, "bench/loads/TransactionalLoad.java"), [
    broker.address,
    topic,
    transactionalId,
    String(seconds),
    String(commitIntervalMs),
    String(recordBytes),
  ]);
  const [, bytes, p50, p99] = lastMatch("TransactionalLoad", output, SUMMARY);
  return {
    megabytesPerSecond: Number(bytes) / 1_000_000,
    commitP50Ms: Number(p50) / 1000,
    commitP99Ms: Number(p99) / 1000,
  };
}
