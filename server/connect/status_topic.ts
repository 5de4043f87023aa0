/**
 * Reads the status topic, and writes to the partitions that this node leads. A write goes only to the local
 * broker and waits for the ISR, so its success proves that this node still owns the partition's tasks.
 */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { CONNECT_STATUS_PARTITIONS, CONNECT_STATUS_TOPIC } from "../../config/internal_topics.ts";
import { PartitionReplay } from "../../connect/store/partition_replay.ts";
import { StatusPartition } from "../../connect/store/status_records.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { LOCAL_PORT } from "../host/local_address.ts";
import type { NodeParts } from "./node_parts.ts";

const ACKS_ALL = -1;
const WRITE_TIMEOUT_MS = 10_000;
const BATCH_RECORDS_MAX = 200;

const encoder = new TextEncoder();

export class StatusTopic {
  /** The queue keeps a tombstone from overtaking a newer record with the same key. */
  private readonly partitions: { replay: PartitionReplay<StatusPartition>; queue: SerialQueue }[];

  constructor(private readonly node: NodeParts, private readonly cluster: ClusterClient) {
    const options = { cluster, logger: node.logger, topic: CONNECT_STATUS_TOPIC };
    this.partitions = Array.from({ length: CONNECT_STATUS_PARTITIONS }, (_, partition) => ({
      replay: new PartitionReplay({ ...options, partition }, () => new StatusPartition(partition)),
      queue: new SerialQueue(),
    }));
  }

  /**
   * The partitions whose tasks belong on this node, with their terms. A term changes if another node may
   * have written to the partition, even if this node did not notice that it had lost it.
   */
  ledPartitions(): Map<number, string> {
    const { image, nodeId, replicas } = this.node.services;
    const topic = image.topicsByName.get(CONNECT_STATUS_TOPIC);
    const led = new Map<number, string>();
    for (const index of this.partitions.keys()) {
      const partition = topic?.partitions[index];
      if (partition?.leader !== nodeId) continue;
      if (replicas.find(CONNECT_STATUS_TOPIC, index)?.isIsolationConfirmed) continue;
      led.set(index, `${topic!.id}:${partition.leaderEpoch}`);
    }
    return led;
  }

  read(partition: number): Promise<StatusPartition> {
    return this.partitions[partition].replay.read();
  }

  /** `records` is called just before each attempt, and may throw to cancel the write. */
  write(partition: number, records: () => readonly TextRecord[]): Promise<void> {
    const { queue } = this.partitions[partition];
    return this.cluster.withRetries(() => queue.run(() => this.produce(partition, records())));
  }

  /** Writes the records that `compute` derives from the partition's state, with no other write in between. */
  update(partition: number, compute: (state: StatusPartition) => TextRecord[]): Promise<void> {
    const { queue, replay } = this.partitions[partition];
    return queue.run(async () => this.produce(partition, compute(await replay.read())));
  }

  private async produce(index: number, all: readonly TextRecord[]): Promise<void> {
    const { nodeId, image, clock } = this.node.services;
    const local = { id: nodeId, host: "localhost", port: LOCAL_PORT };
    const topicId = image.topicsByName.get(CONNECT_STATUS_TOPIC)?.id;
    for (const chunk of chunks(all, BATCH_RECORDS_MAX)) {
      const records = buildBatch(chunk.map(({ key, value }) => ({
        key: encoder.encode(key),
        value: value === null ? null : encoder.encode(value),
        timestamp: clock.now(),
      })));
      const { responses } = await this.cluster.sendToNode(local, Produce, {
        acks: ACKS_ALL,
        timeoutMs: WRITE_TIMEOUT_MS,
        topicData: [{ name: CONNECT_STATUS_TOPIC, topicId, partitionData: [{ index, records }] }],
      });
      const [{ errorCode, errorMessage }] = responses[0].partitionResponses;
      requireNoError(errorCode, errorMessage);
    }
  }
}
