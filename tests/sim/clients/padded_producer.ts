/** An idempotent `acks=all` producer whose records are large enough to fill sectors, pages and segments. */
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { batchOf, NAMED_VERSION } from "../../support/wire_records.ts";
import type { SimulatedClient } from "./simulated_client.ts";

const PADDING_BYTES_MAX = 2500;
const BATCHES_MAX = 4;

/** Above any id that the controller assigns in a history. */
const FIRST_PRODUCER_ID = 1_000_000;

export interface AcknowledgedRecord {
  readonly offset: number;
  readonly value: string;
  /** The node that acknowledged the record. */
  readonly leader: number;
  /** The leader epoch that the client knew, which may be outdated. */
  readonly leaderEpoch: number;
}

export class PaddedProducer {
  private producerId = FIRST_PRODUCER_ID;
  private sequence = 0;

  constructor(
    private readonly client: SimulatedClient,
    private readonly topicPartition: TopicPartition,
    private readonly onAcknowledged: (record: AcknowledgedRecord) => void,
  ) {}

  async run(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      await this.send();
      await this.client.think();
    }
  }

  /** Sends a few batches, without retries. Returns whether all were acknowledged. */
  async send(): Promise<boolean> {
    const { client, client: { sim }, topicPartition, producerId, sequence } = this;
    const leader = await client.findLeader(topicPartition);
    if (leader === null) return false;
    const values = Array.from(
      { length: sim.between(1, BATCHES_MAX) },
      (_, i) => `${producerId}/${sequence + i} `.padEnd(sim.between(0, PADDING_BYTES_MAX), "x"),
    );
    const requests = values.map((value, i) => {
      const records = batchOf([value], {
        producerId,
        producerEpoch: 0,
        baseSequence: sequence + i,
      });
      const partitionData = [{ index: topicPartition.partition, records }];
      return {
        acks: -1,
        timeoutMs: 500,
        topicData: [{ name: topicPartition.topic, partitionData }],
      };
    });
    const results = (await client.send(leader.node, Produce, NAMED_VERSION, requests))
      .map((response) => response?.responses[0].partitionResponses[0]);
    const outcomes = results.map((result, i) => {
      if (result === undefined) return "no response";
      if (result.errorCode !== ErrorCode.NONE) return errorName(result.errorCode);
      const offset = result.baseOffset;
      this.onAcknowledged({
        offset,
        value: values[i],
        leader: leader.node,
        leaderEpoch: leader.epoch,
      });
      return offset;
    });
    sim.log(
      `produce to ${topicPartition.topic}-${topicPartition.partition} at node ${leader.node}: ${outcomes}`,
    );
    this.sequence += values.length;
    if (outcomes.every((outcome) => typeof outcome === "number")) return true;
    // The log may have lost this producer's state, so the next batch starts a new sequence.
    this.producerId++;
    this.sequence = 0;
    client.invalidateLeader(topicPartition);
    return false;
  }
}
