/**
 * Converts the core's messages to and from Kafka's Vote, BeginQuorumEpoch, EndQuorumEpoch and Fetch
 * RPCs, which cover only the metadata partition.
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch, type FetchRequest, type FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { Vote } from "../../protocol/messages/52_vote.ts";
import { BeginQuorumEpoch } from "../../protocol/messages/53_begin_quorum_epoch.ts";
import { EndQuorumEpoch } from "../../protocol/messages/54_end_quorum_epoch.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { FETCH_WAIT_MS_MAX } from "../consensus/leadership.ts";
import type {
  BeginEpochRequest,
  EndEpochRequest,
  FetchOutcome,
  FetchRequest as FetchFromLeader,
  KnownLeader,
  LogEnd,
  PeerRequest,
  PeerResponse,
  VoteRequest,
} from "../consensus/messages.ts";
import type { Address, Endpoint } from "./member_addresses.ts";
import { METADATA_TOPIC_ID } from "../log/derived_files.ts";

/** A response of the core, together with any fetched records. */
export interface PeerReply {
  readonly response: PeerResponse;
  readonly records: Uint8Array | null;
  /** The address of the leader in the response, if it is known. */
  readonly leaderAddress?: Address;
}

/** The request fields that do not come from the core. */
export interface SenderSettings {
  readonly clusterId: string;
  /** The maximum size of the records in a fetch response, in bytes. */
  readonly fetchBytesMax: number;
  /** The sender's endpoints. */
  readonly localEndpoints: readonly Endpoint[];
}

/** Converts one RPC to and from Kafka's format. The read methods may throw INVALID_REQUEST. */
export interface PeerCodec<K extends PeerRequest, Q extends Fields, S extends Fields> {
  readonly api: Api<Q, S>;
  writeRequest(request: K, settings: SenderSettings): Draft<Message<Q>>;
  readRequest(body: Decoded<Message<Q>>): K;
  /** Returns the sender's endpoints, for requests that include them. */
  readEndpoints?(body: Decoded<Message<Q>>): readonly Endpoint[];
  writeResponse(reply: PeerReply): Draft<Message<S>>;
  /** Returns null if the response has a top-level error. */
  readResponse(body: Decoded<Message<S>>, request: K): PeerReply | null;
}

/** Returns the single partition of a request or response. */
function singlePartition<T>(
  topics: readonly { readonly topicName?: string; readonly partitions: readonly T[] }[],
): T {
  const [topic] = topics;
  if (topics.length === 1 && topic.partitions.length === 1) return topic.partitions[0];
  throw new KafkaError(
    "INVALID_REQUEST",
    "Quorum requests must contain exactly one topic and one partition",
  );
}

const metadataTopic = <P>(partition: P) => [{
  topicName: CLUSTER_METADATA_TOPIC,
  partitions: [partition],
}];

/** Static voters have no directory id. */
const toUuid = (directoryId: string) => directoryId || ZERO_UUID;
const fromUuid = (uuid: string) => uuid === ZERO_UUID ? "" : uuid;

const writeLeader = ({ epoch, leaderId }: KnownLeader) => ({ leaderId, leaderEpoch: epoch });
const readLeader = (read: { leaderId: number; leaderEpoch: number }): KnownLeader => ({
  epoch: read.leaderEpoch,
  leaderId: read.leaderId,
});

/** Encodes the leader's address as the response's node endpoints. */
const writeNodes = ({ response: { leaderId }, leaderAddress }: PeerReply) =>
  leaderAddress === undefined ? [] : [{ nodeId: leaderId, ...addressOf(leaderAddress) }];

function readNodes(
  { leaderId }: KnownLeader,
  nodes: readonly (Address & { readonly nodeId: number })[],
): { leaderAddress?: Address } {
  const leader = nodes.find(({ nodeId }) => nodeId === leaderId);
  return leader === undefined ? {} : { leaderAddress: addressOf(leader) };
}

const addressOf = ({ host, port }: Address): Address => ({ host, port });
const endpointOf = ({ name, host, port }: Endpoint): Endpoint => ({ name, host, port });

const endOf = ({ epoch, endOffset }: LogEnd): LogEnd => ({ epoch, endOffset });

const vote: PeerCodec<VoteRequest, typeof Vote.request.fields, typeof Vote.response.fields> = {
  api: Vote,
  writeRequest: ({ epoch, candidate, voter, lastEpoch, endOffset, preVote }, { clusterId }) => ({
    clusterId,
    voterId: voter.id,
    topics: metadataTopic({
      partitionIndex: 0,
      replicaEpoch: epoch,
      replicaId: candidate.id,
      replicaDirectoryId: toUuid(candidate.directoryId),
      voterDirectoryId: toUuid(voter.directoryId),
      lastOffsetEpoch: lastEpoch,
      lastOffset: endOffset,
      preVote,
    }),
  }),
  readRequest({ voterId, topics }) {
    const partition = singlePartition(topics);
    return {
      kind: "vote",
      epoch: partition.replicaEpoch,
      candidate: {
        id: partition.replicaId,
        directoryId: fromUuid(partition.replicaDirectoryId),
      },
      voter: { id: voterId, directoryId: fromUuid(partition.voterDirectoryId) },
      lastEpoch: partition.lastOffsetEpoch,
      endOffset: partition.lastOffset,
      preVote: partition.preVote,
    };
  },
  writeResponse: (reply) => ({
    topics: metadataTopic({
      partitionIndex: 0,
      voteGranted: reply.response.kind === "vote" && reply.response.isGranted,
      ...writeLeader(reply.response),
    }),
    nodeEndpoints: writeNodes(reply),
  }),
  readResponse({ errorCode, topics, nodeEndpoints }) {
    if (errorCode !== 0) return null;
    const partition = singlePartition(topics);
    const leader = readLeader(partition);
    const response = { kind: "vote", isGranted: partition.voteGranted, ...leader } as const;
    return { response, records: null, ...readNodes(leader, nodeEndpoints) };
  },
};

const beginEpoch: PeerCodec<
  BeginEpochRequest,
  typeof BeginQuorumEpoch.request.fields,
  typeof BeginQuorumEpoch.response.fields
> = {
  api: BeginQuorumEpoch,
  writeRequest: (request, { clusterId, localEndpoints }) => ({
    clusterId,
    topics: metadataTopic({ partitionIndex: 0, ...writeLeader(request) }),
    leaderEndpoints: localEndpoints.map(endpointOf),
  }),
  readRequest: ({ topics }) => ({ kind: "beginEpoch", ...readLeader(singlePartition(topics)) }),
  readEndpoints: ({ leaderEndpoints }) => leaderEndpoints.map(endpointOf),
  writeResponse: (reply) => ({
    topics: metadataTopic({ partitionIndex: 0, ...writeLeader(reply.response) }),
    nodeEndpoints: writeNodes(reply),
  }),
  readResponse({ errorCode, topics, nodeEndpoints }) {
    if (errorCode !== 0) return null;
    const leader = readLeader(singlePartition(topics));
    const response = { kind: "beginEpoch", ...leader } as const;
    return { response, records: null, ...readNodes(leader, nodeEndpoints) };
  },
};

const endEpoch: PeerCodec<
  EndEpochRequest,
  typeof EndQuorumEpoch.request.fields,
  typeof EndQuorumEpoch.response.fields
> = {
  api: EndQuorumEpoch,
  writeRequest: (request, { clusterId }) => ({
    clusterId,
    topics: metadataTopic({
      partitionIndex: 0,
      preferredCandidates: request.successors.map((candidateId) => ({ candidateId })),
      ...writeLeader(request),
    }),
  }),
  readRequest({ topics }) {
    const partition = singlePartition(topics);
    const successors = partition.preferredCandidates.map(({ candidateId }) => candidateId);
    return { kind: "endEpoch", successors, ...readLeader(partition) };
  },
  writeResponse: beginEpoch.writeResponse,
  readResponse({ errorCode, topics, nodeEndpoints }) {
    if (errorCode !== 0) return null;
    const leader = readLeader(singlePartition(topics));
    const response = { kind: "endEpoch", ...leader } as const;
    return { response, records: null, ...readNodes(leader, nodeEndpoints) };
  },
};

/** Marks a repair fetch. Kafka and earlier versions ignore the rack of a metadata fetch. */
const REPAIR_RACK = "takhin-repair";

const fetch: PeerCodec<
  FetchFromLeader,
  typeof Fetch.request.fields,
  typeof Fetch.response.fields
> = {
  api: Fetch,
  writeRequest: (request, { clusterId, fetchBytesMax }) => ({
    clusterId,
    replicaState: { replicaId: request.replica.id },
    // Takhin's core ignores this, but a Kafka leader would otherwise respond in a busy loop.
    maxWaitMs: FETCH_WAIT_MS_MAX,
    minBytes: 0,
    rackId: request.isRepair ? REPAIR_RACK : "",
    topics: [{
      topicId: METADATA_TOPIC_ID,
      partitions: [{
        partition: 0,
        currentLeaderEpoch: request.epoch,
        fetchOffset: request.fetchOffset,
        lastFetchedEpoch: request.lastEpoch,
        partitionMaxBytes: fetchBytesMax,
        replicaDirectoryId: toUuid(request.replica.directoryId),
        highWatermark: request.highWatermark,
      }],
    }],
  }),
  readRequest({ replicaState, topics, rackId }: FetchRequest) {
    const partition = singlePartition(topics);
    return {
      kind: "fetch",
      epoch: partition.currentLeaderEpoch,
      replica: {
        id: replicaState.replicaId,
        directoryId: fromUuid(partition.replicaDirectoryId),
      },
      lastEpoch: partition.lastFetchedEpoch,
      fetchOffset: partition.fetchOffset,
      highWatermark: partition.highWatermark,
      ...rackId === REPAIR_RACK ? { isRepair: true } : {},
    };
  },
  writeResponse(reply): FetchResponse {
    const { response, records } = reply;
    const { outcome, highWatermark } = response as PeerResponse & { kind: "fetch" };
    const errorCode = outcome === null ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0;
    return {
      responses: [{
        topicId: METADATA_TOPIC_ID,
        partitions: [{
          partitionIndex: 0,
          errorCode,
          highWatermark,
          currentLeader: writeLeader(response),
          ...(outcome?.kind === "diverging" ? { divergingEpoch: outcome.end } : {}),
          ...(outcome?.kind === "snapshot" ? { snapshotId: outcome.end } : {}),
          records,
        }],
      }],
      nodeEndpoints: writeNodes(reply),
    };
  },
  readResponse({ errorCode, responses, nodeEndpoints }, { fetchOffset }) {
    if (errorCode !== 0) return null;
    const partition = singlePartition(responses);
    const { highWatermark, divergingEpoch, snapshotId, records } = partition;
    const outcome: FetchOutcome | null = partition.errorCode !== 0
      ? null
      : divergingEpoch.epoch >= 0
      ? { kind: "diverging", end: endOf(divergingEpoch) }
      : snapshotId.epoch >= 0
      ? { kind: "snapshot", end: endOf(snapshotId) }
      : { kind: "records", offset: fetchOffset };
    const leader = readLeader(partition.currentLeader);
    const response = { kind: "fetch", highWatermark, outcome, ...leader } as const;
    return { response, records, ...readNodes(leader, nodeEndpoints) };
  },
};

/** The codecs by request kind. */
export const PEER_CODECS = { vote, beginEpoch, endEpoch, fetch };
