/** Runs `service_load.c`: librdkafka producers at a fixed rate, and consumers that tail the topic. */
import { joinPath } from "../../lib/fs/files.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Configs } from "../brokers/broker.ts";
import { compileWithRdkafka } from "./rdkafka.ts";

export interface ServiceSpec {
  readonly partitions: number;
  readonly producers: number;
  readonly consumers: number;
  readonly recordsPerSecond: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** The log end offset of every partition before the run. */
  readonly endOffset: number;
  readonly producerConfigs: Configs;
}

/** A period, in Unix time, during which records with a latency above 10 ms were in flight. */
export interface Stall {
  readonly startMs: number;
  readonly endMs: number;
  readonly records: number;
}

/** Excludes the warm-up. */
export interface ServiceResult {
  readonly records: number;
  /** The request counts of all clients. */
  readonly produces: number;
  readonly fetches: number;
  readonly stalls: readonly Stall[];
  /** The milliseconds from the produce call to the first consumer. */
  readonly p50: number;
  readonly p99: number;
}

/** Returns the executable's path. */
export const compileServiceLoad = (): Promise<string> =>
  compileWithRdkafka(joinPath(PROJECT, "bench/loads/service_load.c"));

export class ServiceLoad extends RunningProgram {
  constructor(program: string, address: string, topic: string, spec: ServiceSpec) {
    const { partitions, producers, consumers, recordsPerSecond, warmupSeconds, seconds } = spec;
    const sizes = [partitions, producers, consumers, recordsPerSecond, warmupSeconds, seconds];
    const args = [...sizes, spec.endOffset, ...Object.entries(spec.producerConfigs).flat()];
    super("service_load", [program, address, topic, ...args.map(String)]);
  }

  async warmedUp(): Promise<void> {
    await this.waitForLine(/^measuring/);
  }

  /** Throws `ProgramError` if a consumer misses a record. */
  async result(): Promise<ServiceResult> {
    return JSON.parse(await this.waitForLine(/^\{/));
  }
}
