/** A tiered topic with one partition, and a model of the records that it may delete. */
import { BatchView } from "../../../../protocol/records/batch.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import type { AdminClient } from "../../clients/admin_client.ts";
import { NODE_IDS } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";

/** Retention counts the leader's uncommitted batches too, of which a producer has at most five. */
const UNCOMMITTED_BYTES_MAX = 700;

/** The maximum offset and drift of a node's clock. */
const SKEW_MS_MAX = 200;
const DRIFT_MAX = 0.02;

export interface Retention {
  readonly bytes?: number;
  readonly ms?: number;
}

export class TieredTopic {
  readonly topicPartition: TopicPartition;
  /** The offset below which a client has requested or allowed the deletion of records. */
  deletableEnd = 0;
  /** Set while some node may not have seen yet that tiered storage was disabled and enabled. */
  isToggling = false;
  wasDisabled = false;
  isDeleted = false;
  /** The committed batches, by base offset. */
  batches: ReadonlyMap<number, Uint8Array> = new Map();

  constructor(
    private readonly sim: Simulation,
    readonly name: string,
    private readonly retention: Retention = {},
  ) {
    this.topicPartition = { topic: name, partition: 0 };
  }

  /** Creates the topic with random segment sizes, local retention and upload lag. */
  async create(
    admin: AdminClient,
    overrides: Readonly<Record<string, string>> = {},
    replicationFactor = NODE_IDS.length,
  ): Promise<void> {
    const { sim, name, retention: { bytes = -1, ms = -1 } } = this;
    const local = sim.chance(50) ? "bytes" : "ms";
    const configs = {
      "remote.storage.enable": "true",
      "message.timestamp.type": "LogAppendTime",
      "internal.segment.bytes": sim.pick(["1500", "1500", "4000"]),
      "retention.bytes": `${bytes}`,
      "retention.ms": `${ms}`,
      [`local.retention.${local}`]: sim.pick(["1", "150", "700"]),
      "takhin.remote.lag.ms": sim.pick(["1", "200", "1000"]),
      "file.delete.delay.ms": sim.pick(["0", "300"]),
      ...overrides,
    };
    await admin.createTopic({ name, numPartitions: 1, replicationFactor, configs });
  }

  /** Whether every record below `offset` is outside retention. */
  mayStartAt(offset: number): boolean {
    const { sim, retention: { bytes = Infinity, ms = Infinity } } = this;
    if (offset <= this.deletableEnd) return true;
    let [retainedBytes, newestMs] = [0, -Infinity];
    for (const [baseOffset, batch] of this.batches) {
      if (baseOffset >= offset) retainedBytes += batch.length;
      else newestMs = Math.max(newestMs, new BatchView(batch).maxTimestamp);
    }
    const latestClockMs = sim.clock.now() + SKEW_MS_MAX + DRIFT_MAX * sim.nowMs;
    const isExpired = retainedBytes + UNCOMMITTED_BYTES_MAX >= bytes ||
      (this.batches.size > 0 && latestClockMs - newestMs > ms);
    if (isExpired) this.deletableEnd = offset;
    return isExpired;
  }
}
