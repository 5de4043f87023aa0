/** Runs `timed_producer.c`: one librdkafka producer with the library's defaults, for a fixed time. */
import { joinPath } from "../../lib/fs/files.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Broker } from "../brokers/broker.ts";
import { lastMatch } from "../programs.ts";
import { compileWithRdkafka } from "./rdkafka.ts";

export interface TimedSpec {
  readonly topic: string;
  readonly recordBytes: number;
  /** Random keys spread the records over all partitions. Without, librdkafka fills one at a time. */
  readonly isKeyed: boolean;
  /** If absent, the producer sends as fast as its queue allows. */
  readonly recordsPerSecond?: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** Covers the records that were acknowledged after the warm-up. */
export interface TimedResult {
  readonly recordsPerSecond: number;
  /** From the time at which a record was due until its acknowledgment. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export type TimedProducer = (broker: Broker, spec: TimedSpec) => Promise<TimedResult>;

/** The result throws `ProgramError` if a record fails. */
export async function compileTimedProducer(): Promise<TimedProducer> {
  const program = await compileWithRdkafka(joinPath(PROJECT, "bench/loads/timed_producer.c"));
  return async ({ address }, spec) => {
    const { topic, recordBytes, isKeyed, recordsPerSecond = 0, warmupSeconds, seconds } = spec;
    const numbers = [recordBytes, Number(isKeyed), recordsPerSecond, warmupSeconds, seconds];
    const output = await outputOf([program, address, topic, ...numbers.map(String)]);
    return JSON.parse(lastMatch("timed_producer", output, /^\{.*\}$/gm)[0]);
  };
}
