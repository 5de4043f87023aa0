/**
 * Combines the batches for one leader into one Produce request. In a transaction, the leader then adds all
 * their partitions with a single call to the coordinator (KIP-890).
 */
import { Produce } from "../../protocol/messages/00_produce.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  ACKS_ALL,
  type PartitionBatch,
  type PartitionResponse,
  PRODUCE_TIMEOUT_MS,
} from "./batch_writer.ts";

/** A request is closed once its batches have this many bytes. */
const REQUEST_BYTES = 2 * 1024 * 1024;

interface QueuedBatch extends PartitionBatch {
  readonly response: PromiseWithResolvers<PartitionResponse>;
}

export class ProduceRequests {
  /** By leader ID. A queue exists while it is being drained. */
  private readonly queues = new Map<number, QueuedBatch[]>();

  constructor(
    private readonly cluster: ClusterClient,
    private readonly transactionalId: string | null = null,
    private readonly versionMax?: number,
  ) {}

  /** Sends a batch once. The caller must not have another one in flight for the partition. */
  async send(batch: PartitionBatch): Promise<PartitionResponse> {
    const [leader] = (await this.cluster.leaders(batch.topic, [batch.partition])).keys();
    const queued = { ...batch, response: Promise.withResolvers<PartitionResponse>() };
    const queue = this.queues.get(leader);
    if (queue !== undefined) queue.push(queued);
    else void this.drain(leader, [queued]);
    return await queued.response.promise;
  }

  private async drain(leader: number, queue: QueuedBatch[]): Promise<void> {
    this.queues.set(leader, queue);
    // Batches that were submitted together reach the queue during this microtask.
    await Promise.resolve();
    while (queue.length > 0) {
      let count = 0;
      for (let bytes = 0; count < queue.length && bytes < REQUEST_BYTES; count++) {
        bytes += queue[count].batch.length;
      }
      const batches = queue.splice(0, count);
      await this.request(batches).catch((error) => {
        for (const { response } of batches) response.reject(error);
      });
    }
    this.queues.delete(leader);
  }

  private async request(batches: readonly QueuedBatch[]): Promise<void> {
    const topicData = Array.from(Map.groupBy(batches, ({ topic }) => topic), ([name, same]) => ({
      name,
      topicId: same[0].topicId,
      partitionData: same.map(({ partition, batch }) => ({ index: partition, records: batch })),
    }));
    const { responses } = await this.cluster.sendToLeader(
      batches[0].topic,
      batches[0].partition,
      Produce,
      {
        transactionalId: this.transactionalId,
        acks: ACKS_ALL,
        timeoutMs: PRODUCE_TIMEOUT_MS,
        topicData,
      },
      this.versionMax,
    );
    for (const { topic, topicId, partition, response } of batches) {
      // Version 13 and later identify a topic only by its ID.
      const result = responses.find((each) =>
        each.name ? each.name === topic : each.topicId === topicId
      )
        ?.partitionResponses.find(({ index }) => index === partition);
      if (result !== undefined) response.resolve(result);
      else {
        const message = `the Produce response omits ${topic}-${partition}`;
        response.reject(new KafkaError("UNKNOWN_SERVER_ERROR", message));
      }
    }
  }
}
