/**
 * Sends transaction markers to the leaders of their partitions, local or remote
 * (`TransactionMarkerChannelManager`). Failures are returned as error codes, and the coordinator
 * retries them: writing the same marker twice in a row is harmless.
 */
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import type {
  AddressedMarker,
  MarkerResult,
  WriteMarker,
} from "../../coordinator/transaction/transaction_markers.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import {
  countPartitions,
  EPOCH_BUMP_VERSION,
} from "../../coordinator/transaction/transaction_metadata.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  WriteTxnMarkers,
  type WriteTxnMarkersRequest,
} from "../../protocol/messages/27_write_txn_markers.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { type BatchEntry, RequestBatcher } from "./request_batcher.ts";

export interface MarkerChannelOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly brokers: Pick<PeerConnections, "request">;
  /** Writes markers to partitions that this broker leads. */
  readonly writeLocally: WriteMarker;
  /** Runs a callback in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
  readonly logger: LogOutput;
}

/** The part of a marker that goes to one remote broker. */
interface RemoteMarker extends BatchEntry {
  readonly marker: AddressedMarker;
  readonly done: (results: readonly MarkerResult[]) => void;
}

export class MarkerChannel {
  private readonly requests: RequestBatcher<RemoteMarker>;

  constructor(private readonly options: MarkerChannelOptions) {
    this.requests = new RequestBatcher({
      ...options,
      send: (brokerId, markers) => this.send(brokerId, markers),
      onFailed: ({ marker, done }) =>
        done(toMarkerResults(marker, () => ErrorCode.NETWORK_EXCEPTION)),
    });
  }

  /** Writes a marker to the leaders of its partitions. Never rejects. */
  readonly write: WriteMarker = async (marker) => {
    const { nodeId, writeLocally } = this.options;
    const written = Array.from(this.groupByLeader(marker), ([leader, part]) => {
      if (leader === nodeId) return writeLocally(part);
      if (leader < 0) return toMarkerResults(part, () => ErrorCode.LEADER_NOT_AVAILABLE);
      return this.writeRemotely(leader, part);
    });
    return (await Promise.all(written)).flat();
  };

  private groupByLeader(marker: AddressedMarker): Map<number, AddressedMarker> {
    const image = this.options.image();
    const parts = new Map<number, Map<string, Set<number>>>();
    for (const [topic, indexes] of marker.partitions) {
      for (const index of indexes) {
        const leader = partitionOf(image, topic, index)?.leader ?? -1;
        let topics = parts.get(leader);
        if (topics === undefined) parts.set(leader, topics = new Map());
        const existing = topics.get(topic);
        if (existing === undefined) topics.set(topic, new Set([index]));
        else existing.add(index);
      }
    }
    return new Map(
      Array.from(parts, ([leader, partitions]) => [leader, { ...marker, partitions }]),
    );
  }

  private writeRemotely(leader: number, marker: AddressedMarker): Promise<readonly MarkerResult[]> {
    const { producerId: key, partitions } = marker;
    return new Promise((done) =>
      this.requests.add(leader, { key, size: countPartitions(partitions), marker, done })
    );
  }

  private async send(brokerId: number, entries: readonly RemoteMarker[]): Promise<void> {
    // Without epoch bumps, a delayed marker would end the producer's next transaction.
    const isSafeIfDelayed = entries.every(({ marker }) =>
      marker.transactionVersion >= EPOCH_BUMP_VERSION
    );
    const body = { markers: entries.map(({ marker }) => toRequestMarker(marker)) };
    const { markers } = await this.options.brokers.request(
      brokerId,
      WriteTxnMarkers,
      body,
      isSafeIfDelayed,
    );
    const codes = new Map(
      markers.map(({ producerId, topics }) => [producerId, indexErrorCodes(topics)]),
    );
    for (const { marker, done } of entries) {
      const byTopic = codes.get(marker.producerId);
      done(toMarkerResults(
        marker,
        (topic, index) => byTopic?.get(topic)?.get(index) ?? ErrorCode.UNKNOWN_SERVER_ERROR,
      ));
    }
  }
}

function toRequestMarker(marker: AddressedMarker): WriteTxnMarkersRequest["markers"][number] {
  const { producerId, producerEpoch, committed, coordinatorEpoch, transactionVersion } = marker;
  return {
    producerId,
    producerEpoch,
    transactionResult: committed,
    topics: Array.from(
      marker.partitions,
      ([name, indexes]) => ({ name, partitionIndexes: [...indexes] }),
    ),
    coordinatorEpoch,
    transactionVersion,
  };
}

type TopicResults = Decoded<typeof WriteTxnMarkers.response>["markers"][number]["topics"];

function indexErrorCodes(topics: TopicResults): Map<string, Map<number, number>> {
  return new Map(topics.map(({ name, partitions }) => [
    name,
    new Map(partitions.map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode])),
  ]));
}

function toMarkerResults(
  { partitions }: AddressedMarker,
  codeFor: (topic: string, partition: number) => number,
): MarkerResult[] {
  return Array.from(partitions).flatMap(([topic, indexes]) =>
    Array.from(indexes, (partition) => ({
      topic,
      partition,
      errorCode: codeFor(topic, partition),
    }))
  );
}
