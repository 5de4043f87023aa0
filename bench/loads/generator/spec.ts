/** The JSON input and output of the load generator. */
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";

export interface Target {
  readonly port: number;
  /** Topics created for this run. They must be empty for latency measurements. */
  readonly topics: readonly string[];
  readonly partitions: number;
  readonly recordBytes: number;
  /** All records of a batch are due at the same time. */
  readonly recordsPerBatch: number;
  /** -1 means `acks=all`. */
  readonly acks: 1 | -1;
  /** If set, the values are JSON instead of random letters. */
  readonly json?: {
    readonly compression: CompressionId;
    /** The number of different batches (default: 1). A repeated batch would compress too well. */
    readonly variants?: number;
  };
}

interface TimedTarget extends Target {
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/**
 * Open loop: records are sent on a fixed schedule regardless of responses, and a consumer waits for
 * them.
 */
export interface EndToEndSpec extends TimedTarget {
  readonly mode: "endToEnd";
  readonly megabytesPerSecond: number;
  /** Percentiles are also reported for each period of this length. */
  readonly periodSeconds: number;
}

/** Closed loop: each connection keeps `inFlight` requests in flight. */
export interface ProduceSpec extends TimedTarget {
  readonly mode: "produce";
  /** Receives the Produce requests, if `port` only provides the topic IDs. */
  readonly producePort?: number;
  readonly connections: number;
  readonly inFlight: number;
  /** The number of batches per request, each for a different partition. */
  readonly partitionsPerRequest: number;
  /** Limits the combined rate of all connections. */
  readonly megabytesPerSecondMax?: number;
}

/** Open loop: sends requests on a fixed schedule until stdin is closed. */
export interface ProbeSpec extends Target {
  readonly mode: "probe";
  readonly requestsPerSecond: number;
}

/** Reads the first topic from the start, as fast as the broker responds. */
export interface ConsumeSpec extends Pick<Target, "port" | "topics"> {
  readonly mode: "consume";
  readonly seconds: number;
}

/** Opens connections that send ApiVersions and then stay idle until stdin is closed. */
export interface IdleSpec {
  readonly mode: "idle";
  readonly port: number;
  readonly connections: number;
}

export type Spec = EndToEndSpec | ProduceSpec | ProbeSpec | ConsumeSpec | IdleSpec;

/** Microseconds from a record's scheduled send time until the consumer received it. */
export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
}

export interface EndToEndResult extends Percentiles {
  readonly periods: readonly Percentiles[];
  /** The p99 of the generator's own delay in sending, in microseconds. */
  readonly sendDelayP99: number;
}

export interface ProduceResult {
  readonly requestsPerSecond: number;
  /** Counts record values only, without record and protocol overhead. */
  readonly megabytesPerSecond: number;
  /** The time from sending a request until its response. */
  readonly p99Ms: number;
  /** The uncompressed size of all values that were produced, including the warm-up. */
  readonly totalBytes: number;
}

export interface ProbeResult {
  readonly count: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export interface ConsumeResult {
  readonly megabytesPerSecond: number;
}
