/**
 * API 27, WriteTxnMarkers (KIP-98): writes commit or abort markers to partitions. Sent by
 * transaction coordinators, and by tools that abort a hanging transaction (KIP-664).
 */
import { forEachInSteps, mapInSteps, type Steps } from "../../lib/async/steps.ts";
import type { AddressedMarker } from "../../coordinator/transaction/transaction_markers.ts";
import {
  WriteTxnMarkers,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
} from "../../protocol/messages/27_write_txn_markers.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";

type Marker = WriteTxnMarkersRequest["markers"][number];
type MarkerResult = NonNullable<WriteTxnMarkersResponse["markers"]>[number];

interface PartitionCode {
  readonly topic: string;
  readonly partition: number;
  readonly errorCode: number;
}

function* partitionsOf({ topics }: Marker): Steps<Map<string, Set<number>>> {
  const byTopic = new Map<string, Set<number>>();
  for (const { name, partitionIndexes } of topics) {
    yield* forEachInSteps(
      partitionIndexes,
      (index) => byTopic.set(name, (byTopic.get(name) ?? new Set<number>()).add(index)),
    );
  }
  return byTopic;
}

function* toAddressedMarkers(markers: readonly Marker[]): Steps<AddressedMarker[]> {
  const addressed: AddressedMarker[] = [];
  for (const marker of markers) {
    const {
      producerId,
      producerEpoch,
      coordinatorEpoch,
      transactionVersion,
      transactionResult: committed,
    } = marker;
    const partitions = yield* partitionsOf(marker);
    addressed.push({
      producerId,
      producerEpoch,
      committed,
      coordinatorEpoch,
      transactionVersion,
      partitions,
    });
    yield;
  }
  return addressed;
}

/** Groups the results by producer, with one result per partition. */
function* groupResults(
  written: readonly { readonly producerId: number; readonly codes: readonly PartitionCode[] }[],
): Steps<MarkerResult[]> {
  const byProducer = new Map<number, Map<string, Map<number, number>>>();
  for (const { producerId, codes } of written) {
    if (codes.length === 0) continue;
    const topics = byProducer.get(producerId) ?? new Map<string, Map<number, number>>();
    byProducer.set(producerId, topics);
    for (const { topic, partition, errorCode } of codes) {
      const existing = topics.get(topic);
      if (existing === undefined) topics.set(topic, new Map([[partition, errorCode]]));
      else existing.set(partition, errorCode);
      yield;
    }
  }
  const markers: MarkerResult[] = [];
  for (const [producerId, byTopic] of byProducer) {
    const topics = yield* mapInSteps(byTopic, ([name, partitions]) => ({
      name,
      partitions: Array.from(
        partitions,
        ([partitionIndex, errorCode]) => ({ partitionIndex, errorCode }),
      ),
    }));
    markers.push({ producerId, topics });
  }
  return markers;
}

export const writeTxnMarkers = apiHandler({
  api: WriteTxnMarkers,
  async handle({ markers }, context) {
    const addressed = await inSteps(context, toAddressedMarkers(markers));
    const written = await mapAsyncInSteps(context, addressed, async (marker) => ({
      producerId: marker.producerId,
      codes: await context.services.writeMarker(marker),
    }));
    return { markers: await inSteps(context, groupResults(written)) };
  },
  /** Never throttled, because that would delay the completion of transactions. */
  throttleMs: () => 0,
  *failedInSteps({ code: errorCode }, { markers }) {
    const failed = yield* mapInSteps(markers, ({ producerId, topics }) => ({
      producerId,
      codes: topics.flatMap(({ name: topic, partitionIndexes }) =>
        partitionIndexes.map((partition) => ({ topic, partition, errorCode }))
      ),
    }));
    return { markers: yield* groupResults(failed) };
  },
});
