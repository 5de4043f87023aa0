/**
 * A producer whose application creates records at a fixed rate, however slowly they are
 * acknowledged. Like Kafka's clients, it waits long for a response, so it leaves a slow leader only
 * if that leader returns an error. It has one batch in flight, and is idempotent with `acks=all`.
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { NAMED_VERSION, RECORD_TIME_MS } from "../../support/wire_records.ts";
import type { Deployment } from "../clusters/deployment.ts";
import type { Simulation } from "../core/simulation.ts";
import type { SimulatedClient } from "./simulated_client.ts";

/** Kafka's defaults for `request.timeout.ms` and `batch.size`. */
const REQUEST_TIMEOUT_MS = 30_000;
const BATCH_BYTES_MAX = 16_384;

/** After this time, the producer requests metadata from another broker. */
const METADATA_TIMEOUT_MS = 300;

const encoder = new TextEncoder();

export interface PacedProducerOptions {
  /** It must be unique in the history, and above any ID that the controller assigns. */
  readonly producerId: number;
  readonly topicPartition: TopicPartition;
  readonly acks: "all" | "1";
  readonly recordBytes: number;
  /** The time between two records. With 0, each record is created when the last is acknowledged. */
  readonly intervalMs: number;
  /** The first record is created within this time (default: `intervalMs`). */
  readonly startMsMax?: number;
}

export interface Acknowledgment {
  readonly value: string;
  readonly leader: number;
  readonly createdMs: number;
  readonly latencyMs: number;
}

export class PacedProducer {
  readonly name: string;
  readonly topicPartition: TopicPartition;
  readonly acknowledgments: Acknowledgment[] = [];
  private readonly sim: Simulation;
  private readonly client: SimulatedClient;
  private readonly metadataClient: SimulatedClient;
  /** The creation time of the first record that is not acknowledged. It may be in the future. */
  private nextCreatedMs: number;
  private stopAtMs = Infinity;
  /** Retries that fail in the same way are logged once, so that they do not fill the event log. */
  private lastFailure: string | null = null;

  constructor(deployment: Deployment, readonly options: PacedProducerOptions) {
    this.sim = deployment.sim;
    this.name = `p${options.producerId}`;
    this.topicPartition = options.topicPartition;
    this.client = deployment.createClient({ timeoutMs: REQUEST_TIMEOUT_MS });
    this.metadataClient = deployment.createClient({ timeoutMs: METADATA_TIMEOUT_MS });
    this.nextCreatedMs = this.sim.nowMs +
      this.sim.between(0, options.startMsMax ?? options.intervalMs);
  }

  /** The acknowledged values, in order. */
  get acknowledged(): string[] {
    return this.acknowledgments.map(({ value }) => value);
  }

  /** How long the oldest unacknowledged record has waited, or 0 if there is none. */
  get waitedMs(): number {
    const { nextCreatedMs, stopAtMs, sim } = this;
    return nextCreatedMs < stopAtMs ? Math.max(0, sim.nowMs - nextCreatedMs) : 0;
  }

  /** Creates no further records. `run` resolves once the existing ones are acknowledged. */
  stop(): void {
    this.stopAtMs = Math.min(this.stopAtMs, this.sim.nowMs);
  }

  async run(): Promise<void> {
    const { sim, options: { intervalMs } } = this;
    while (this.nextCreatedMs < this.stopAtMs) {
      if (this.nextCreatedMs > sim.nowMs) {
        await sim.sleep(this.nextCreatedMs - sim.nowMs);
        continue;
      }
      const values = this.nextValues();
      const leader = await this.deliver(this.encode(values));
      for (const value of values) {
        const createdMs = this.nextCreatedMs;
        this.acknowledgments.push({ value, leader, createdMs, latencyMs: sim.nowMs - createdMs });
        this.nextCreatedMs = intervalMs === 0 ? sim.nowMs : createdMs + intervalMs;
      }
    }
  }

  private nextValues(): string[] {
    const { name, acknowledgments, options: { intervalMs, recordBytes } } = this;
    const backlogMs = Math.min(this.sim.nowMs, this.stopAtMs) - this.nextCreatedMs;
    const created = intervalMs === 0 ? 1 : 1 + Math.floor(backlogMs / intervalMs);
    const length = Math.min(created, Math.floor(BATCH_BYTES_MAX / recordBytes));
    return Array.from({ length }, (_, i) => `${name}/${acknowledgments.length + i}`);
  }

  /** The key holds the padding, so that the values in failure messages stay short. */
  private encode(values: readonly string[]): Uint8Array {
    const { producerId, acks, recordBytes } = this.options;
    const key = new Uint8Array(recordBytes);
    const baseSequence = this.acknowledgments.length;
    return buildBatch(
      values.map((value) => ({ timestamp: RECORD_TIME_MS, key, value: encoder.encode(value) })),
      acks === "all" ? { producerId, producerEpoch: 0, baseSequence } : {},
    );
  }

  /** Retries until the batch is acknowledged. Returns the broker that acknowledged it. */
  private async deliver(records: Uint8Array): Promise<number> {
    const { metadataClient, topicPartition } = this;
    let sources = metadataClient.nodes;
    for (;;) {
      const leader = await metadataClient.findLeader(topicPartition, sources);
      if (leader !== null) {
        if (await this.send(leader.node, records)) return leader.node;
        metadataClient.invalidateLeader(topicPartition);
        sources = metadataClient.nodes.filter((node) => node !== leader.node);
      }
      await metadataClient.backOff();
    }
  }

  /** Returns whether the batch was acknowledged. */
  private async send(node: number, records: Uint8Array): Promise<boolean> {
    const { sim, name, topicPartition: { topic, partition } } = this;
    const [response] = await this.client.send(node, Produce, NAMED_VERSION, [{
      acks: this.options.acks === "all" ? -1 : 1,
      timeoutMs: REQUEST_TIMEOUT_MS,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    }]);
    const code = response?.responses[0].partitionResponses[0].errorCode;
    if (code === ErrorCode.NONE) {
      this.lastFailure = null;
      return true;
    }
    const outcome = code === undefined ? "no response" : errorName(code);
    const failure = `produce to ${topic}-${partition} at node ${node}: ${outcome}`;
    if (failure !== this.lastFailure) sim.log(failure);
    this.lastFailure = failure;
    if (code !== undefined && !isRetriable(code)) {
      sim.fail(`${name} expected success or a retriable error, but got ${outcome}`);
    }
    return false;
  }
}
