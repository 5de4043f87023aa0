/** The JSON input and output of the load generator. */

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
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/**
 * Open loop: records are sent on a fixed schedule regardless of responses, and a consumer waits for
 * them.
 */
export interface EndToEndSpec extends Target {
  readonly mode: "endToEnd";
  readonly megabytesPerSecond: number;
  /** Percentiles are also reported for each period of this length. */
  readonly periodSeconds: number;
}

/** Closed loop: each connection keeps `inFlight` requests in flight. */
export interface ProduceSpec extends Target {
  readonly mode: "produce";
  readonly connections: number;
  readonly inFlight: number;
  /** The number of batches per request, each for a different partition. */
  readonly partitionsPerRequest: number;
}

/** Writes request-sized chunks to a server that never responds. */
export interface FloodSpec {
  readonly mode: "flood";
  readonly port: number;
  readonly connections: number;
  readonly writeBytes: number;
  readonly seconds: number;
}

/** Keeps idle connections open until stdin is closed. */
export interface IdleSpec {
  readonly mode: "idle";
  readonly port: number;
  readonly connections: number;
  /** Whether each connection first sends ApiVersions, as real clients do. */
  readonly sendsApiVersions: boolean;
}

export type Spec = EndToEndSpec | ProduceSpec | FloodSpec | IdleSpec;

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
}

export interface FloodResult {
  readonly megabytesPerSecond: number;
}
